// An eviction uses up none of a Job's attempts, and the operator can still end an outdated Job. No
// node accepts the Job's Pods, so the copy never starts.

import t from "tap";
import type { Job, Pod } from "../../src/api/kinds.ts";
import { manifest } from "./database.ts";
import { apply, kubectl, kubectlJson, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { waitFor } from "./wait.ts";

const JOB = "main-restore";
const TIMEOUT_MS = 90_000;

t.test("an evicted Job keeps its attempts, and ends when its spec is outdated", async (t) => {
  const namespace = await restrictedNamespace(t, "job-evictions");
  const database = { namespace, name: "main" };
  const getJob = (name: string) => kubectlJson<Job>(["-n", namespace, "get", "job", name]);
  const podOtherThan = async (previous?: string): Promise<string> => {
    let name: string | undefined;
    await waitFor("a new Pod of the Job", TIMEOUT_MS, async () => {
      const { items } = await kubectlJson<{ items: Pod[] }>(["-n", namespace, "get", "pods"]);
      name = items.map(({ metadata }) => metadata.name).find((one) => one !== previous);
      return name !== undefined || "none";
    });
    return name ?? "";
  };
  const stringData = { username: "mover", password: "unused-password" };
  const source = {
    host: "first.invalid",
    credentialsSecret: { name: "login" },
    insecureSkipTLSVerify: true,
  };
  await apply(
    { apiVersion: "v1", kind: "Secret", metadata: { namespace, name: "login" }, stringData },
    manifest(database, {
      members: 1,
      nodeSelector: { pool: "none" },
      initFrom: { source: {} },
      replica: { enabled: true, source },
    }),
  );

  const name = await podOtherThan();
  const path = `/api/v1/namespaces/${namespace}/pods/${name}/eviction`;
  const eviction = { apiVersion: "policy/v1", kind: "Eviction", metadata: { name, namespace } };
  await kubectl(["create", "--raw", path, "-f", "-"], { input: JSON.stringify(eviction) });
  await podOtherThan(name);
  const { failed = 0, uncountedTerminatedPods } = (await getJob(JOB)).status ?? {};
  t.strictSame([failed, uncountedTerminatedPods?.failed ?? []], [0, []], "no attempt has failed");

  await patchSpec(database, { replica: { source: { host: "second.invalid" } } });
  await waitFor("a Job for the new source", TIMEOUT_MS, () => getJob(`${JOB}-2`).then(() => true));
  const { conditions = [] } = (await getJob(JOB)).status ?? {};
  t.equal(conditions.find(({ type }) => type === "Failed")?.reason, "DeadlineExceeded");
});
