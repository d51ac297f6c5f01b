// spec.sidecars, spec.volumes and spec.server: each container gets exactly what is written.

import t from "tap";
import { mysqlImageScriptContainer } from "../../../../../src/controllers/member-template.ts";
import { parseClusterSpec } from "../../../../../src/api/cluster/cluster.ts";
import type { Container, StatefulSet } from "../../../../../src/api/kinds.ts";
import { backupStorageVolumes } from "../../../../../src/controllers/storage-volumes.ts";
import { fullSpec } from "../../../api/cluster/full-spec.ts";
import { aCluster, bootstrapped, liveObjects } from "../builders.ts";

const objects = liveObjects(
  aCluster({ ...fullSpec, paused: false, stopped: false }, bootstrapped()),
);
const pod = (objects.find(({ kind }) => kind === "StatefulSet") as StatefulSet).spec.template.spec;
const containers = [...pod.initContainers ?? [], ...pod.containers];

t.test("only the containers that run mysqld get the server's environment and mounts", async (t) => {
  const having = (field: "env" | "volumeMounts", name: string) =>
    containers.filter((one) => one[field]?.some((item) => item.name === name)).map((one) =>
      one.name
    );
  t.strictSame(having("env", "TZ"), ["initialize", "mysql"]);
  t.strictSame(having("volumeMounts", "plugins"), ["initialize", "mysql"]);
  t.notOk(pod.containers.at(-1)?.volumeMounts, "a sidecar gets no mount that it did not ask for");
  t.match(objects.find(({ kind }) => kind === "ServiceAccount")?.metadata.annotations, {
    "example.com/role": "backups",
  });
});

t.test("a spec may not reuse the operator's container names, volume names or mount paths", async (t) => {
  const key = { name: "key" };
  const jobs = backupStorageVolumes({
    storageProvider: fullSpec.initFrom.location.storageProvider,
    ...{ archiveKeySecret: key, encryptionKeySecret: key },
  });
  const accepted = <T>(items: T[], specOf: (item: T) => object) =>
    items.filter((item) => parseClusterSpec(specOf(item)).ok);
  const names = (items: { name: string }[]) => items.map(({ name }) => name);
  t.strictSame(accepted(names(containers), (name) => ({ sidecars: [{ name, image: "i" }] })), [
    "shipper",
  ]);
  const volumes = names([...pod.volumes ?? [], ...jobs.volumes]);
  t.strictSame(accepted(volumes, (name) => ({ volumes: [{ name }] })), ["plugins"]);
  const paths = pod.containers[0]?.volumeMounts?.map(({ mountPath }) => mountPath) ?? [];
  t.strictSame(
    accepted(
      [...paths, "/var/lib/mysql-files", "/tmp/a"],
      (mountPath) => ({ server: { volumeMounts: [{ name: "v", mountPath }] } }),
    ),
    ["/etc/hosts", "/opt/plugins", "/var/lib/mysql-files", "/tmp/a"],
  );
});

t.test("mysqld only reads the agent's hosts file, and a user's own file wins", async (t) => {
  const hostsMounts = ({ volumeMounts = [] }: Container) =>
    volumeMounts.filter(({ mountPath }) => mountPath.includes("hosts"))
      .map(({ mountPath, name, readOnly }) => `${name} ${mountPath} ${readOnly ?? false}`);
  const templateOf = (spec: object) =>
    (liveObjects(aCluster(spec)).at(-1) as StatefulSet).spec.template;
  const template = templateOf({});
  t.strictSame(hostsMounts(template.spec.containers[0]!), ["operator-hosts /etc/hosts true"]);
  t.strictSame(hostsMounts(mysqlImageScriptContainer(template, "true", {})), [], "a Job");
  const volumeMounts = [{ name: "mine", mountPath: "/etc/hosts" }];
  const { spec } = templateOf({ server: { volumeMounts }, volumes: [{ name: "mine" }] });
  t.strictSame(hostsMounts(spec.containers[0]!), ["mine /etc/hosts false"]);
  t.notMatch(JSON.stringify(spec), /operator-hosts|mysql-hosts/);
});
