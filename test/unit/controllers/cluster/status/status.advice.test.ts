// The status gives each cause once, with its start time, and under the right reason.

import t from "tap";
import { CONDITION_IMPACT_BY_REASON } from "../../../../../src/api/agent/findings.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import type { OperatorOwnedStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import { aCluster, anOnlinePod, aPod, bootstrapped, DATA_VOLUME, NOW } from "../builders.ts";
import { eventsBetween, statusOf, verdict } from "./builders.ts";

const online = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal));

t.test("a warning keeps its start time while it lasts, and causes no further write", async (t) => {
  const since = "2026-01-01T00:00:00Z";
  const next = (known: object, ...messages: string[]): OperatorOwnedStatus => {
    const findings = messages.map((message) => ({ reason: "ActionFailing", message }));
    const cluster = aCluster(DATA_VOLUME, bootstrapped(known));
    return statusOf(online.with(1, anOnlinePod(1, 3, { findings })), cluster);
  };
  const times = ({ warnings = [] }: OperatorOwnedStatus) => warnings.map((one) => one.since);
  const warning = { reason: "ActionFailing", message: "main-1: first" };
  const stored = next({ warnings: [{ ...warning, since }] }, "first");
  t.strictSame(times(stored), [since]);
  t.strictSame(next(stored, "first"), stored);
  t.strictSame(times(next(stored, "reworded")), [since]);
  t.strictSame(times(next(stored, "second", "first")), [formatTime(NOW), since]);
  t.strictSame(times(next(next(stored), "first")), [formatTime(NOW)], "it has returned");
  const untimed = { ...stored, warnings: [warning] };
  t.strictSame(times(next(untimed, "first")), [formatTime(NOW)]);
  t.strictSame(eventsBetween(untimed, next(untimed, "first")), [], "a new time is no new Event");
});

t.test("no condition quotes a member or a warning", async (t) => {
  const waiting = { reason: "Diverged", message: "of the member", since: "" } as const;
  const findings = Object.keys(CONDITION_IMPACT_BY_REASON).map((reason) => ({
    reason,
    message: `of ${reason}`,
  }));
  const pods = online.with(1, anOnlinePod(1, 3, { findings }))
    .with(2, aPod(2, { report: { state: "Offline", waiting } }));
  const { conditions, instances, warnings = [] } = statusOf(pods);
  t.match(instances?.[2]?.message, waiting.message);
  const text = JSON.stringify(conditions);
  t.match(text, "main-2 is Offline (Diverged)");
  t.strictSame([waiting, ...warnings].filter(({ message }) => text.includes(message)), []);
});

t.test("members that start on restored data are Restoring, not Creating", async (t) => {
  const bootstrap = { restore: { uid: "r", previousData: "Keep" } } as const;
  const cluster = aCluster(DATA_VOLUME, { bootstrap });
  const [before, after] = [[], [aPod(0)]].map((pods) => statusOf(pods, cluster));
  t.strictSame(
    [verdict(after!, "Ready"), verdict(after!, "Progressing")],
    ["False Restoring", "True Restoring"],
  );
  t.strictSame(eventsBetween(before!, after!), []);
  t.equal(verdict(statusOf([aPod(0)], aCluster(DATA_VOLUME)), "Ready"), "False Creating");
});

t.test("an init container's failure stays in the status while it runs again", async (t) => {
  const lastState = { terminated: { exitCode: 1, message: "unknown variable" } };
  const messageOf = (container: object): string | undefined => {
    const pod = aPod(0, {
      agent: { name: "init", state: { running: {} }, started: true, lastState },
    });
    const spec = { ...pod.spec, initContainers: [{ name: "init", image: "", ...container }] };
    return statusOf([{ ...pod, spec }]).instances?.[0]?.message;
  };
  t.match(messageOf({}), "exited with code 1: unknown variable");
  t.equal(messageOf({ restartPolicy: "Always" }), "its agent has not reported yet");
});

t.test("an unschedulable member names its claims if they are the cause", async (t) => {
  const messageOf = (message: string): string | undefined => {
    const pod = aPod(0, { conditions: [{ type: "PodScheduled", status: "False", message }] });
    const volumes = ["data-main-0", "other"].map((name) => ({
      name,
      persistentVolumeClaim: { claimName: name },
    }));
    return statusOf([{ ...pod, spec: { ...pod.spec, volumes } }]).instances?.[0]?.message;
  };
  for (
    const cause of [
      "had volume node affinity conflict",
      "didn't match PersistentVolume's node affinity",
    ]
  ) {
    t.match(messageOf(cause), "mount the claims data-main-0 and other");
  }
  t.match(
    messageOf("pod has unbound immediate PersistentVolumeClaims"),
    /data-main-0, other.*delete a Pending one/,
  );
  t.notMatch(messageOf("didn't match Pod's node affinity/selector"), "claim");
});
