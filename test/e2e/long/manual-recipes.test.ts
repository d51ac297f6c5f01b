// The commands of deploy/docs/recipes.md, reads within a zone, and the example of a volume move.

import { join } from "node:path";
import t from "tap";
import {
  credentialsOf,
  grant,
  readSecret,
  untilEveryMember,
  untilReason,
  userManifest,
} from "../applications.ts";
import { getPods, manifest, primaryOf, secondariesOf, sql, waitUntilRight } from "../database.ts";
import { apply, kubectl, patchSpec, ROOT } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { mysqlVersion } from "../testbed.ts";
import { createStorageClass, describeClaims } from "../volume-move.ts";
import { waitFor } from "../wait.ts";
import { openTerminal } from "./manual-terminal.ts";

const LIMIT = { timeout: 1_800_000 };
const STEP_MS = 300_000;
const ZONE = "topology.kubernetes.io/zone";
t.setTimeout(LIMIT.timeout);

const main = { namespace: await restrictedNamespace(t, "manual-recipes"), name: "main" };
const type = await openTerminal(t, main.namespace);
const image = `localhost/mysql-server:${mysqlVersion()}`;

/** Logs in again and again, with the password that it got at its start. */
const application = (namespace: string) => ({
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "shop", namespace },
  spec: {
    selector: { matchLabels: { app: "shop" } },
    template: {
      metadata: { labels: { app: "shop" } },
      spec: {
        terminationGracePeriodSeconds: 1,
        securityContext: {
          runAsNonRoot: true,
          runAsUser: 27,
          seccompProfile: { type: "RuntimeDefault" },
        },
        volumes: [{ name: "login", secret: { secretName: "shop-connection" } }],
        containers: [{
          name: "shop",
          image,
          volumeMounts: [{ name: "login", mountPath: "/login" }],
          workingDir: "/login",
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
          command: [
            "sh",
            "-c",
            `password=$(cat password) host=$(cat host) username=$(cat username)
            while sleep 0.2; do printf '[client]\\npassword=%s\\n' "$password" |
              mysql --defaults-file=/dev/stdin -h "$host" -u "$username" -NBe 'SELECT CURRENT_USER()'
            done 2>&1`,
          ],
        }],
      },
    },
  },
});

const untilLogin = (namespace: string) =>
  waitFor("a login of the application", STEP_MS, async () => {
    const log = await kubectl(["-n", namespace, "logs", "deployment/shop"]);
    return log.includes("shop@%") || log;
  });

await apply(manifest(main));
await waitUntilRight(main, 3, STEP_MS);
await type(scriptOf("deploy/docs/connect.md#create-a-user"));

await t.test("a copied Secret works in another namespace", LIMIT, async (t) => {
  const other = await restrictedNamespace(t, "manual-recipes-app");
  const script = scriptOf("deploy/docs/recipes.md#a-connection-secret-in-another-namespace");
  t.match(await type(script.replace("APP_NAMESPACE", other)), /serverside-applied/);
  await apply(application(other));
  await t.resolves(untilLogin(other));
});

await t.test("the CronJob rotates the password, and no login fails", LIMIT, async (t) => {
  await apply(application(main.namespace));
  await untilLogin(main.namespace);
  const before = await credentialsOf(main, "shop");
  const oldLog = type("kubectl logs --follow deployment/shop");
  // No local image has kubectl, so the Job mounts the node's.
  await type(
    `kubectl label --overwrite namespace ${main.namespace} pod-security.kubernetes.io/enforce=privileged`,
  );
  const mount = JSON.stringify({
    volumes: [{ name: "kubectl", hostPath: { path: "/usr/bin/kubectl" } }],
    containers: [{
      name: "rotate",
      volumeMounts: [{ name: "kubectl", mountPath: "/usr/bin/kubectl" }],
    }],
  });
  const patch =
    `kubectl patch cronjob rotate-shop -p '{"spec":{"jobTemplate":{"spec":{"template":{"spec":${mount}}}}}}'`;
  await type(
    scriptOf("deploy/docs/recipes.md#timed-password-rotation").replace("KUBECTL_IMAGE", image)
      .replace("deploy/", join(ROOT, "deploy/")).replace("kubectl create", `${patch}\n$&`)
      .replace("30m", "5m"),
  );
  t.not((await readSecret(main, "shop-connection")).values["password"], before.password);
  t.notMatch(await oldLog, /ERROR/, "the old Pod logs in until it stops");
  await untilLogin(main.namespace);
  t.notMatch(await type("kubectl logs deployment/shop"), /ERROR/, "the new Pod logs in at once");
  await type("kubectl delete deployment shop");
});

await t.test("reads stay in their zone, unless its member lags", LIMIT, async (t) => {
  const pods = await getPods(main);
  const nodes = pods.map(({ spec }) => spec.nodeName ?? "");
  t.equal(new Set(nodes).size, 3);
  for (const node of nodes) await kubectl(["label", "node", node, `${ZONE}=zone-of-${node}`]);
  t.teardown(() => kubectl(["label", "node", ...nodes, `${ZONE}-`]));
  const [primary, [near = "", far = ""]] = [await primaryOf(main), await secondariesOf(main)];
  for (const statement of ["CREATE USER reader", "CREATE TABLE shop.items (id INT PRIMARY KEY)"]) {
    await sql(main, primary, statement);
  }
  const untilReads = (from: string, service: string, expected: readonly string[]) =>
    waitFor(`${from} reads from ${expected}`, STEP_MS, async () => {
      const query = `mysql --no-defaults -h ${service} -u reader -NBe 'SELECT @@hostname'`;
      const output = await type(
        `kubectl exec ${from} -c mysql -- sh -c "for i in $(seq -s' ' 20); do ${query}; done"`,
      );
      const hosts = [...new Set(output.trim().split("\n"))].sort();
      return hosts.join() === expected.join() || hosts.join();
    });
  await t.resolves(untilReads(near, "main-readable", [near, far]), "without the field");
  const nearby = { trafficDistribution: "PreferSameZone" };
  await patchSpec(main, { services: { readable: nearby, replicas: nearby } });
  for (const service of ["main-readable", "main-replicas"]) {
    for (const pod of [near, far]) {
      await t.resolves(untilReads(pod, service, [pod]), `${service} from ${pod}`);
    }
  }
  await t.resolves(untilReads(primary, "main-readable", [near, far]), "from the primary's zone");

  // sql() keeps its connection, so this transaction holds up the member's ALTER TABLE.
  await waitFor(
    "the new table",
    STEP_MS,
    async () => (await sql(main, near, "SHOW TABLES FROM shop")).includes("items") || "not yet",
  );
  await sql(main, near, "BEGIN");
  await sql(main, near, "SELECT * FROM shop.items");
  await sql(main, primary, "ALTER TABLE shop.items ADD price INT");
  await t.resolves(untilReads(near, "main-readable", [far]), "a lagging member stays out");
  await sql(main, near, "COMMIT");
});

await t.test("a standby serves reports, also after a volume move", LIMIT, async (t) => {
  t.match(
    await type(scriptOf("deploy/docs/recipes.md#a-read-replica-for-reports")),
    /condition met/,
  );
  const reports = { ...main, name: "reports" };
  await apply(userManifest(reports, "analyst", grant("shop", "ReadOnly")));
  await untilReason(reports, "mysqlusers/analyst");
  const login = await credentialsOf(reports, "analyst");
  t.notMatch(await type("kubectl mysql status reports"), /SourceNotVerified/);

  await createStorageClass(t, "fast");
  t.match(
    await type(scriptOf("deploy/docs/volumes.md#move-to-other-volumes")),
    /all volumes match the spec/,
  );
  t.match(await describeClaims(main), Array(3).fill(/^fast 1Gi /));
  await sql(main, await primaryOf(main), "CREATE TABLE shop.later (id INT PRIMARY KEY)");
  await t.resolves(untilEveryMember(reports, login, "SHOW TABLES FROM shop", /later/));
  t.comment(await type("kubectl mysql status reports"));
});
