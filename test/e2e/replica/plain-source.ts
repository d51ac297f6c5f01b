// A plain MySQL server that the operator does not manage. Its Pod, Service and root Secret are named
// like those of a Cluster, so that sql(), the write checker and sysbench work with it.

import { randomBytes } from "node:crypto";
import { secret } from "../backups.ts";
import { type Database, type Spec, sql } from "../database.ts";
import { SERVER } from "../day-two.ts";
import { loadImage } from "../images.ts";
import { apply, cluster, kubectl } from "../kubectl.ts";
import { waitFor } from "../wait.ts";

const SOURCE_VERSION = "8.4.2";
const IMAGE = `${SERVER}:${SOURCE_VERSION}`;
export const SOURCE_POD = "source-0";
/** The account with which a Cluster copies and follows the source, and the name of its Secret. */
export const SOURCE_USER = "mover";

const FOLLOW = "REPLICATION SLAVE, REPLICATION CLIENT, SELECT, EVENT";
const PRIVILEGES = {
  // A clone needs neither SHOW VIEW nor TRIGGER, but the comparison before a cut-over does.
  Clone: `${FOLLOW}, SHOW VIEW, TRIGGER, BACKUP_ADMIN`,
  Dump: `${FOLLOW}, SHOW VIEW, TRIGGER, LOCK TABLES`,
};
export type CopyMethod = keyof typeof PRIVILEGES;

const START =
  `set -- --no-defaults --datadir=/data/mysql --socket=/tmp/socket --secure-file-priv=NULL
[ -d /data/mysql ] || mysqld "$@" --initialize-insecure --init-file=/init/init.sql
exec mysqld "$@" --server-id=1 --gtid-mode=ON --enforce-gtid-consistency=ON --skip-name-resolve`;
/** This build of 8.4 defaults to utf8mb3. Another default than the Cluster's holds the cut-over. */
const DUMP_OPTIONS = " --character-set-server=utf8mb4 --collation-server=utf8mb4_0900_ai_ci";

/** Starts the server, with an account that has only the privileges for this method. */
export async function startPlainSource(namespace: string, method: CopyMethod): Promise<Database> {
  const images = await cluster(["on", "node1", "ctr", "-n", "k8s.io", "images", "list", "-q"]);
  if (!images.split("\n").includes(IMAGE)) await loadImage(`mysql-${SOURCE_VERSION}`);
  const source = { namespace, name: "source" };
  const [rootPassword, password] = [drawPassword(), drawPassword()];
  const init = `CREATE USER root IDENTIFIED BY '${rootPassword}';
GRANT ALL ON *.* TO root WITH GRANT OPTION;\n`;
  await apply(
    secret(namespace, "source-root-password", { "password": rootPassword, "init.sql": init }),
    secret(namespace, SOURCE_USER, { username: SOURCE_USER, password }),
    ...manifests(namespace, method === "Dump" ? START + DUMP_OPTIONS : START),
  );
  await waitForSource(source);
  const statements = [
    `CREATE USER ${SOURCE_USER} IDENTIFIED BY '${password}'`,
    `GRANT ${PRIVILEGES[method]} ON *.* TO ${SOURCE_USER}`,
    ...method === "Clone" ? ["INSTALL PLUGIN clone SONAME 'mysql_clone.so'"] : [],
  ];
  for (const statement of statements) await sql(source, SOURCE_POD, statement);
  return source;
}

export const drawPassword = (): string => randomBytes(12).toString("hex");

/** The spec of a Cluster that copies the source in its namespace, and then follows it. */
export function standbySpec(method: CopyMethod, members: number): Spec {
  const source = {
    host: "source-primary",
    credentialsSecret: { name: SOURCE_USER },
    insecureSkipTLSVerify: true,
  };
  return {
    members,
    // Only a dump can move to the next series, which is the default.
    ...(method === "Clone" && { version: SOURCE_VERSION }),
    initFrom: { source: { method } },
    replica: { enabled: true, source },
  };
}

/** Shuts the server down, runs `work`, and starts the server again with the same data. */
export async function withoutSource(source: Database, work: () => Promise<void>): Promise<void> {
  const scale = ["-n", source.namespace, "scale", "statefulset", source.name];
  await kubectl([...scale, "--replicas=0"]);
  await work();
  await kubectl([...scale, "--replicas=1"]);
  await waitForSource(source);
}

function waitForSource(source: Database): Promise<void> {
  return waitFor("the plain source", 180_000, async () => {
    await sql(source, SOURCE_POD, "SELECT 1");
    return true;
  }, 1000);
}

function manifests(namespace: string, script: string): object[] {
  const labels = { app: "source" };
  const pod = {
    automountServiceAccountToken: false,
    securityContext: {
      runAsNonRoot: true,
      fsGroup: 27,
      seccompProfile: { type: "RuntimeDefault" },
    },
    containers: [{
      name: "mysql",
      image: IMAGE,
      command: ["/bin/sh", "-ec", script],
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
      resources: { requests: { cpu: "100m" } },
      volumeMounts: [{ name: "data", mountPath: "/data" }, { name: "init", mountPath: "/init" }],
    }],
    volumes: [{ name: "init", secret: { secretName: "source-root-password" } }],
  };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "8Gi" } } };
  return [{
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "source-primary", namespace },
    spec: { selector: labels, ports: [{ port: 3306 }] },
  }, {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: "source", namespace },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: pod },
      volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
    },
  }];
}
