import t from "tap";
import { hashLiveGroupSettings } from "../../../../../src/api/agent/group-settings.ts";
import { parseClusterSpec } from "../../../../../src/api/cluster/cluster.ts";
import { clusterSpecSchema } from "../../../../../src/api/cluster/spec.ts";
import {
  type ConditionState,
  deriveProgressConditions,
  describeLoweredMemory,
  describePendingGroupSettings,
} from "../../../../../src/controllers/cluster/status/progress.ts";
import { aPod, aReport } from "../builders.ts";

t.test("spec.groupReplication is pending until each ONLINE member's agent confirms it", async (t) => {
  const spec = clusterSpecSchema.parse({ groupReplication: { expelTimeoutSeconds: 9 } });
  const [now, before] = [spec, clusterSpecSchema.parse({})].map((one) =>
    hashLiveGroupSettings(one.groupReplication)
  );
  const reports = new Map(
    [now, before, undefined].map((
      groupSettingsBy,
      n,
    ) => [`main-${n}`, aReport({ state: "Online", groupSettingsBy })]),
  );
  t.strictSame(describePendingGroupSettings({ parsed: parseClusterSpec(spec), reports }), [
    "spec.groupReplication is not yet applied to main-1",
  ]);
});

t.test("a memory limit that admission has lowered is named", async (t) => {
  const parsed = parseClusterSpec({ resources: { server: { limits: { memory: "2Gi" } } } });
  const pods = ["2048Mi", "1Gi"].map((memory, n) => ({
    ...aPod(n),
    spec: { containers: [{ name: "mysql", resources: { limits: { memory } } }] },
  }));
  t.strictSame(describeLoweredMemory({ parsed, pods }), [
    "An admission policy has lowered the memory limit of main-1 from 2Gi to 1Gi",
  ]);
});

t.test("another unapplied setting does not hide an override from deployment tools", async (t) => {
  const no = (reason: string) => ({ status: "False", reason, message: "" }) as ConditionState;
  const main = {
    applied: no("SlowLogUnavailable"),
    progressing: no("Stable"),
    ready: no("AllMembersOnline"),
  };
  t.match(deriveProgressConditions(main, false, [{ reason: "SettingOverridden" }]).Stalled, {
    status: "True",
    reason: "SettingOverridden",
  });
  t.equal(deriveProgressConditions(main, false, []).Stalled.status, "False");
});
