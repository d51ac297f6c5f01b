// Pods that are recreated while the preflight check refuses the settings, as by a node drain.

import t from "tap";
import { backup, s3ForPods, secretsOf, storage, waitUntilComplete } from "../backups.ts";
import { condition, getCluster, manifest, sql, uids } from "../database.ts";
import { untilApplied, WITH_MY_CNF, writeMyCnf } from "../day-two.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { waitFor } from "../wait.ts";

const TIMEOUT_MS = 240_000;
const PODS = ["main-0", "main-1", "main-2"];
const main = { namespace: await restrictedNamespace(t, "refused-settings"), name: "main" };
const deletePods = (...pods: string[]) => kubectl(["-n", main.namespace, "delete", "pod", ...pods]);

const untilRefused = (variable: string) =>
  waitFor(`the refusal of ${variable}`, TIMEOUT_MS, async () => {
    const cluster = await getCluster(main);
    const { message = "", reason } = condition(cluster, "Ready") ?? {};
    return reason === "ChangeRefused" && message.includes(variable) &&
        condition(cluster, "Applied")?.status === "False" || message;
  });

const untilAllOnlineWith = (values: string) =>
  waitFor(`three ONLINE members with ${values}`, TIMEOUT_MS, async () => {
    const query = `SELECT CONCAT_WS(' ', COUNT(*), @@back_log, @@GLOBAL.max_error_count)
      FROM performance_schema.replication_group_members WHERE MEMBER_STATE = 'ONLINE'`;
    const found = (await Promise.all(PODS.map((pod) => sql(main, pod, query)))).flat();
    return found.every((one) => one === `3 ${values}`) || found.join();
  });

await t.test("a member keeps its last settings, including those changed live", async (t) => {
  await writeMyCnf(main, "back_log = 77");
  await apply(manifest(main, WITH_MY_CNF));
  await untilApplied(main, TIMEOUT_MS);
  await patchSpec(main, { mysqld: { max_error_count: 100 } });
  await untilApplied(main, TIMEOUT_MS);
  await patchSpec(main, { mysqld: { max_error_count: 200, max_conections: 1 } });
  await untilRefused("max_conections");
  await deletePods("main-2");
  await untilAllOnlineWith("77 100");
  await untilRefused("max_conections");
  const before = await uids(main);
  await patchSpec(main, { mysqld: { max_conections: null } });
  await untilApplied(main, TIMEOUT_MS);
  await untilAllOnlineWith("77 200");
  t.strictSame(await uids(main), before, "the corrected change needs no restart");
});

await t.test("the change stays refused after all Pods are recreated", async (t) => {
  await writeMyCnf(main, "back_log = 78\nbak_log = 1");
  await untilRefused("bak_log");
  await deletePods(...PODS);
  await untilAllOnlineWith("77 200");
  await untilRefused("bak_log");
  await writeMyCnf(main, "back_log = 78");
  await untilAllOnlineWith("78 200");
  await t.resolves(untilApplied(main, TIMEOUT_MS));
});

await t.test("a backup and a new member use the last accepted settings and image", async (t) => {
  const storageProvider = storage(await s3ForPods(t), "keys");
  await apply(...secretsOf(main.namespace));
  const backUp = async (name: string) => {
    await apply(backup(main, name, { storageProvider }));
    await t.resolves(waitUntilComplete(main, ["mysqlbackups", name], TIMEOUT_MS));
  };
  await patchSpec(main, { mysqld: { max_conections: 1 } });
  await untilRefused("max_conections");
  await backUp("refused-setting");
  await kubectl(["-n", main.namespace, "delete", "pvc/data-main-2", "pod/main-2", "--wait=false"]);
  const before = String(
    await sql(
      main,
      "main-0",
      "SELECT mysql_server_uuid FROM mysql_innodb_cluster_metadata.instances",
    ),
  );
  await waitFor(
    "a new server",
    TIMEOUT_MS,
    async () =>
      !before.includes(String(await sql(main, "main-2", "SELECT @@server_uuid"))) || "the old one",
  );
  await untilAllOnlineWith("78 200");
  await untilRefused("max_conections");
  await patchSpec(main, { mysqld: { max_conections: null }, repository: "localhost/missing" });
  await untilRefused("localhost/missing");
  await backUp("refused-image");
});
