// A Cluster with an empty spec has volumes, and says so if Kubernetes cannot provide them.

import t from "tap";
import { STORAGE_CLASS } from "../../../fixtures/kubernetes/provisioner-decide.ts";
import { safety } from "../../safety.ts";
import { condition, getCluster, manifest, waitUntilRight } from "../database.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { runPlugin } from "../run-plugin.ts";
import { describeClaims, volumes } from "../volume-move.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const STEP_MS = 600_000;
const LIMIT = { timeout: 1_500_000 };
t.setTimeout(LIMIT.timeout);

const setDefaultClass = (isDefault: boolean) =>
  kubectl([
    ...["annotate", "--overwrite", "storageclass", STORAGE_CLASS],
    `storageclass.kubernetes.io/is-default-class=${isDefault}`,
  ]);

t.test("a Cluster without volumeClaimTemplate", LIMIT, async (t) => {
  const namespace = await restrictedNamespace(t, "volume-default");
  const [database, named] = [{ namespace, name: "main" }, { namespace, name: "named" }];
  t.teardown(() => setDefaultClass(true));
  await setDefaultClass(false);
  await apply(
    manifest(database, { volumeClaimTemplate: undefined }),
    manifest(named, { members: 1, volumeClaimTemplate: undefined }),
  );
  await waitFor("the remedy", STEP_MS, async () => {
    const { message = "" } = condition(await getCluster(database), "Applied") ?? {};
    return /no default StorageClass\. Mark one/.test(message) || message;
  });

  await patchSpec(named, volumes("1Gi", STORAGE_CLASS));
  const moved = await runPlugin(namespace, ["move-volumes", "named", "--yes"], {
    limitMs: STEP_MS,
  });
  t.match(moved, { status: 0 }, "naming a class helps", { stderr: moved.stderr });
  await kubectl(["-n", namespace, "delete", "mysqlcluster", "named"]);
  await setDefaultClass(true);
  await waitUntilRight(database, 3, STEP_MS);
  const claims = await describeClaims(database);
  t.match(claims, Array(3).fill(/^standard 10Gi /), "and so does a default class");
  t.equal((await getCluster(database)).spec["volumeClaimTemplate"], undefined);

  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });
  const written = await writer.stop();
  const pods = ["main-0", "main-1", "main-2"];
  await kubectl(["-n", namespace, "delete", "pod", ...pods], { limitMs: STEP_MS });
  await waitUntilRight(database, 3, STEP_MS);
  await everyRowIsEverywhere(t, database, written);

  await patchSpec(database, volumes("11Gi"));
  const grown = claims.map((claim) => claim.replace("10Gi", "11Gi")).join();
  await waitFor("the expansion", STEP_MS, async () => {
    const found = (await describeClaims(database)).join();
    return found === grown || found;
  });
  await t.rejects(
    patchSpec(database, { volumeClaimTemplate: null }),
    /cannot be removed/,
    safety("the field stays"),
  );
});
