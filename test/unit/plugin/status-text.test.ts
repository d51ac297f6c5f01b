import t from "tap";
import type { Cluster } from "../../../src/api/cluster/cluster.ts";
import {
  renderClusterStatus,
  renderRecoveryPlan,
  type StatusDetails,
} from "../../../src/plugin/status-text.ts";
import { assessCluster } from "../../../src/plugin/status-verdict.ts";
import { LONG_GTIDS, ON_CALL_STATES } from "./on-call-states.ts";
import { renderStaged } from "./staged-status.ts";

function render(cluster: Cluster, details: Partial<StatusDetails> = {}): string {
  const evidence = { pods: undefined, events: [], schedules: [], leases: [], now: 0 };
  const assessment = assessCluster(cluster, evidence);
  return renderClusterStatus(cluster, {
    assessment,
    lag: new Map(),
    events: [],
    missing: [],
    ...details,
  });
}

const metadata = { namespace: "db", name: "main" };
const condition = (type: string, status: string, reason: string, message: string) => ({
  ...{ type, status, reason, message, lastTransitionTime: "" },
});

t.test("status shows a degraded Cluster's members, warnings, pending plan and Events", (t) => {
  const cluster = {
    metadata,
    status: {
      conditions: [
        condition("Ready", "False", "Diverged", "1 of 2 members is ONLINE"),
        condition("Available", "True", "PrimaryOnline", "main-0 accepts writes"),
        condition("Degraded", "True", "Diverged", "main-1 has rows of its own"),
      ],
      instances: [
        { name: "main-0", ordinal: 0, state: "Online", role: "primary", version: "9.7.4" },
        { name: "main-1", ordinal: 1, state: "Offline", message: "it waits for a person" },
      ],
      warnings: [{ reason: "EvenMembers", message: "use an odd number" }],
      plans: [{
        ...{ hash: "abc", action: "Reclone", seed: "" },
        members: [{ name: "main-1", fate: "Reclone", beyond: "u:1-2" }],
      }],
    },
  };
  const extras = {
    lag: new Map([["main-0", 0]]),
    events: [{ at: "2026-01-02T03:04:05Z", reason: "Diverged", message: "look" }],
    missing: ["Lag not shown: no right"],
  };
  t.equal(
    render(cluster as never, extras),
    `db/main: Writes work. Action needed: a plan to approve, Diverged. Not checked: Pods.

Act on:
  Diverged  1 of 2 members is ONLINE

A plan waits for approval: Reclone
  main-1  Reclone
  Cost:   The group will lack u:1-2 of main-1. A clone replaces the data of main-1, and only what is
          in its logs is saved
  kubectl mysql plan approve main abc    (sets mysql.oracle.com/approve-plan)

MEMBER  STATE    ROLE     VERSION  LAG  MESSAGE
main-0  Online   primary  9.7.4    0 s
main-1  Offline                         it waits for a person

Information (--verbose for details):
  EvenMembers  one member fewer would tolerate as many failures

Recent Events (--verbose for details):
  2026-01-02T03:04:05Z  Diverged  look

Lag not shown: no right
`,
  );
  t.end();
});

t.test("status says when a Cluster has not been reconciled yet", (t) => {
  t.match(
    render({ metadata } as never),
    /^db\/main: It is unknown whether writes work. Action needed if this lasts a minute: StatusOutdated/,
  );
  t.end();
});

t.test("status shows the recovery window, and Archiving only if it is unhealthy", async (t) => {
  const text = (archiving: object, recoveryWindow?: object): string =>
    render(
      { metadata, status: { conditions: [archiving], recoveryWindow } } as never,
    );
  const healthy = text(condition("Archiving", "True", "Archived", ""), {
    earliest: "A",
    latest: "B",
  });
  t.match(healthy, /\n\nRecovery window: A to B\n$/);
  const lacking = text(condition("Archiving", "False", "NoBackup", "create one"), { latest: "B" });
  t.match(lacking, /Act on:\n +NoBackup +create one\n\nRecovery window: none .* up to B\n$/);
  t.notMatch(text(condition("Archiving", "False", "NoArchive", "off")), /NoArchive|window/);
});

t.test("a plan that lacks a proof offers no approval", async (t) => {
  const members = [{ name: "main-2", fate: "Absent" as const, stopped: false }];
  const text = renderRecoveryPlan("main", {
    hash: "abc",
    action: "RestartGroup",
    seed: "main-0",
    members,
  });
  t.match(text, /^A plan waits for proof that main-2 has stopped/);
  t.notMatch(text, "plan approve");
});

t.test("status does not ask for the approval of an approved plan", async (t) => {
  const cluster = {
    metadata: { ...metadata, annotations: { "mysql.oracle.com/approve-plan": "abc" } },
    status: { plans: [{ hash: "abc", action: "Reclone", seed: "", members: [] }] },
  };
  const text = render(cluster as never);
  t.match(text, "A plan is approved, and has not finished: Reclone");
  t.notMatch(text, "plan approve");
});

t.test("status shows a long message once, wrapped, and keeps its command whole", async (t) => {
  const command = "kubectl -n db annotate mysqlcluster main approve=abc";
  const cause = "this member has errant transactions: uuid:1-2";
  const message = `${cause}. The member stays outside the group and read-only, and no data is ` +
    `discarded. To replace its data with a clone from the group: ${command}`;
  const named = "main-1 is Offline (Diverged); see status.instances";
  const status = {
    instances: [{ name: "main-1", state: "Offline", message, waiting: "Diverged" }],
    conditions: [
      condition("Ready", "False", "Diverged", `1 of 2 members are ONLINE. ${named}`),
      condition("Degraded", "True", "Diverged", named),
    ],
  };
  const events = [{
    at: "noon",
    reason: "InstanceStuck",
    message: `main-1 is Offline: ${message}`,
  }];
  const text = render({ metadata, status } as never, { events });
  t.match(text.replace(/\n +/g, " "), message);
  for (const part of ["discarded", command]) t.equal(text.split(part).length, 2, part);
  t.notMatch(text, named);
  const verbose = render({ metadata, status } as never, { events, isVerbose: true });
  t.equal(verbose.split("discarded").length, 3, "--verbose shows whole Events");
  t.notMatch(text, /.{101}/);
});

t.test("no staged state points to another line, or has a long line or GTID set", async (t) => {
  for (const [name, [stage]] of Object.entries(ON_CALL_STATES)) {
    const [, ...lines] = renderStaged(stage).split("\n");
    const prose = lines.filter((line) => !line.trimStart().startsWith("kubectl "));
    t.notMatch(prose.join("\n"), /see above|see below|\(\. |.{101}|c80aa9429562/, name);
  }
});

t.test("information takes one line, and --verbose shows it and GTID sets whole", async (t) => {
  const [crowded] = ON_CALL_STATES["healthy, all on one node"]!;
  t.match(renderStaged(crowded), /\nInformation .*\n {2}MembersNotSpread {2}.*quorum\n\n/);
  t.match(renderStaged({ ...crowded, isVerbose: true }), "share the node node-a");
  const [gap] = ON_CALL_STATES["a gap in the archive"]!;
  t.match(renderStaged(gap), "3e11fa47… (--verbose");
  t.match(renderStaged({ ...gap, isVerbose: true }), LONG_GTIDS);
});

t.test("routine Events appear only with --verbose", async (t) => {
  const events = [{ at: "noon", reason: "Synced", message: "Updated Service main" }];
  t.notMatch(render({ metadata } as never, { events }), "Synced");
  t.match(render({ metadata } as never, { events, isVerbose: true }), "Synced");
});
