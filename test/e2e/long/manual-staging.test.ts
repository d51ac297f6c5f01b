// The recipe that refreshes a staging copy, and what happens when manifests or volumes return.

import t from "tap";
import { safety } from "../../safety.ts";
import {
  backup,
  getClusterStatus,
  getRestore,
  restore,
  s3ForPods,
  secretsOf,
  storage,
  waitUntilComplete,
  waitUntilEnded,
} from "../backups.ts";
import {
  condition,
  getCluster,
  getPods,
  manifest,
  sql,
  uids,
  waitUntilRight,
} from "../database.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { mysqlVersion } from "../testbed.ts";
import { waitFor } from "../wait.ts";
import { openTerminal } from "./manual-terminal.ts";

const LIMIT = { timeout: 1_800_000 };
const STEP_MS = 400_000;
const EXCLUDES = "backup.velero.io/backup-volumes-excludes";
t.setTimeout(LIMIT.timeout);

const main = { namespace: await restrictedNamespace(t, "manual-staging"), name: "main" };
const staging = { ...main, name: "staging" };
const type = await openTerminal(t, main.namespace);
const recipe = scriptOf("deploy/docs/recipes.md#refresh-a-staging-copy");
const storageProvider = storage(await s3ForPods(t), "keys");
const mainManifest = manifest(main, { members: 1, archive: { storageProvider } });

const rowsOf = (database: typeof main) => sql(database, `${database.name}-0`, "TABLE app.t");
const remove = ({ name }: typeof main) =>
  type(`kubectl delete mysqlcluster ${name} --cascade=foreground`);
const excluded = async () => (await getPods(main))[0]?.metadata.annotations?.[EXCLUDES];

async function insert(id: number): Promise<void> {
  await sql(main, "main-0", `INSERT INTO app.t VALUES (${id})`);
  const time = Date.now();
  await waitFor("the archived row", STEP_MS, async () => {
    const { latest = "" } = (await getClusterStatus(main)).recoveryWindow ?? {};
    return Date.parse(latest) > time || `the window ends at ${latest}`;
  });
}

async function untilUnready(database: typeof main, reason: string, text: RegExp): Promise<string> {
  let seen = "";
  await waitFor(reason, STEP_MS, async () => {
    const ready = condition(await getCluster(database), "Ready");
    seen = `${ready?.status} ${ready?.reason} ${ready?.message}`;
    return seen.startsWith(`False ${reason}`) && text.test(seen) || seen;
  });
  return seen;
}

await apply(...secretsOf(main.namespace), mainManifest);
await waitUntilRight(main, 1, STEP_MS);
await sql(main, "main-0", "CREATE DATABASE app");
await sql(main, "main-0", "CREATE TABLE app.t (id INT PRIMARY KEY)");

await t.test("the first Backup ends NoBackups, and Velero's file copies", LIMIT, async (t) => {
  const pods = await uids(main);
  t.match(await type("kubectl mysql status main"), /NoBackups +the Cluster has no backups/);
  t.equal(await excluded(), undefined);
  await apply(backup(main, "first", { storageProvider }));
  await waitUntilComplete(main, ["mysqlbackups", "first"], STEP_MS);
  await waitFor("the exclusion", 60_000, async () => await excluded() === "data" || "none");
  t.notMatch(await type("kubectl mysql status main"), /NoBackups/);
  t.strictSame(await uids(main), pods, "no Pod was restarted");
});

await t.test("each run of the recipe gives the latest data", LIMIT, async (t) => {
  await insert(1);
  await type(recipe);
  t.strictSame(await rowsOf(staging), ["1"]);
  await insert(2);
  await type(recipe);
  t.strictSame(await rowsOf(staging), ["1", "2"], safety("the second copy has the later row"));
});

await t.test("a copy that finds earlier volumes says to act", LIMIT, async (t) => {
  const { restoredTo } = await getClusterStatus(staging);
  await type(recipe.replace(/kubectl (delete pvc|wait) .*/g, ""));
  await untilUnready(staging, "RestoreSkipped", RegExp(`data of ${restoredTo?.time}, .* hours`));
  t.match(await type("kubectl mysql status staging"), /Action needed: RestoreSkipped/);
  await patchSpec(staging, { initFrom: null });
  await waitUntilRight(staging, 1, STEP_MS);
  t.strictSame(await rowsOf(staging), ["1", "2"]);
  await remove(staging);
});

await t.test("a completed Restore does not run again", LIMIT, async (t) => {
  const back = restore(main, "back", { backup: { name: "first" } });
  const isRefused = async (title: string): Promise<void> => {
    await apply(back);
    await waitUntilEnded(main, ["mysqlrestores", "back"], STEP_MS);
    const failed = (await getRestore(main, "back")).status?.conditions
      ?.find(({ type }) => type === "Failed");
    t.match(failed, { status: "True", reason: "Refused", message: /already been completed/ });
    t.strictSame(await rowsOf(main), ["3"], safety(title));
    await type("kubectl delete mysqlrestore back");
  };
  await apply(back);
  await waitUntilComplete(main, ["mysqlrestores", "back"], STEP_MS);
  await type("kubectl delete mysqlrestore back");
  await waitUntilRight(main, 1, STEP_MS);
  await sql(main, "main-0", "INSERT INTO app.t VALUES (3)");
  await isRefused("the later row stays");
  await remove(main);
  await apply(mainManifest);
  await waitUntilRight(main, 1, STEP_MS);
  await isRefused("also in a Cluster that was recreated on its volume");
});

await t.test(
  "a file copy of the running server is refused until it is accepted",
  LIMIT,
  async (t) => {
    await type("kubectl exec main-0 -c mysql -- cp -a /var/lib/mysql/data /var/lib/mysql/copy");
    await remove(main);
    await apply({
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "file-restore", namespace: main.namespace },
      spec: {
        restartPolicy: "Never",
        securityContext: {
          runAsNonRoot: true,
          runAsUser: 27,
          seccompProfile: { type: "RuntimeDefault" },
        },
        volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data-main-0" } }],
        containers: [{
          name: "restore",
          image: `localhost/mysql-server:${mysqlVersion()}`,
          volumeMounts: [{ name: "data", mountPath: "/volume", subPath: "mysql" }],
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } },
          command: ["sh", "-ec", "cd /volume; rm -r data; mv copy data"],
        }],
      },
    });
    await type(
      "kubectl wait pod/file-restore --for=jsonpath={.status.phase}=Succeeded --timeout=3m",
    );
    await kubectl(["-n", main.namespace, "delete", "pod", "file-restore"]);
    await apply(mainManifest);
    const message = await untilUnready(main, "ForeignData", /copied from a running server/);
    await type(/kubectl annotate .*accept-copy=[\w-]+/.exec(message)?.[0] ?? "false");
    await waitUntilRight(main, 1, STEP_MS);
    t.strictSame(await rowsOf(main), ["3"]);
  },
);
