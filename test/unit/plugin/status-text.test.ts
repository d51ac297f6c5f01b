import t from "tap";
import {
  describeOutdatedStatus,
  renderClusterStatus,
  renderRecoveryPlan,
} from "../../../src/plugin/status-text.ts";
import { aCluster, aPod } from "../controllers/cluster/builders.ts";

const metadata = { namespace: "db", name: "main" };
const none = { lag: new Map(), events: [], missing: [] };
const condition = (type: string, status: string, reason: string, message: string) => ({
  ...{ type, status, reason, message, lastTransitionTime: "" },
});

t.test("status shows a degraded Cluster's members, warnings, pending plan and Events", (t) => {
  const cluster = {
    metadata,
    status: {
      conditions: [
        condition("Ready", "False", "Degraded", "1 of 2 members is ONLINE"),
        condition("Available", "True", "PrimaryOnline", "main-0 accepts writes"),
        condition("Degraded", "True", "Diverged", "main-1 has rows of its own"),
      ],
      instances: [
        { name: "main-0", ordinal: 0, state: "Online", role: "primary", version: "9.7.4" },
        { name: "main-1", ordinal: 1, state: "Offline", message: "it waits for a person" },
      ],
      warnings: [{ reason: "AgentVersionDiffers", message: "restart the member" }],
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
    renderClusterStatus(cluster as never, extras),
    `db/main: 1 of 2 members is ONLINE

MEMBER  STATE    ROLE     VERSION  LAG  MESSAGE
main-0  Online   primary  9.7.4    0 s
main-1  Offline                         it waits for a person

Warning  AgentVersionDiffers  restart the member

Degraded  Diverged  main-1 has rows of its own

A plan waits for approval: Reclone
  main-1  Reclone
  Cost:   The group will lack u:1-2 of main-1. A clone replaces the data of main-1, and only what is
          in its logs is saved
  kubectl mysql plan approve main abc    (sets mysql.oracle.com/approve-plan)

2026-01-02T03:04:05Z  Diverged  look

Lag not shown: no right
`,
  );
  t.end();
});

t.test("status says when a Cluster has not been reconciled yet", (t) => {
  t.equal(
    renderClusterStatus({ metadata } as never, none),
    "db/main: not reconciled yet\n",
  );
  t.end();
});

t.test("status shows the recovery window, and Archiving only if it is unhealthy", async (t) => {
  const text = (archiving: object, recoveryWindow?: object): string =>
    renderClusterStatus(
      { metadata, status: { conditions: [archiving], recoveryWindow } } as never,
      none,
    );
  const healthy = text(condition("Archiving", "True", "Archived", ""), {
    earliest: "A",
    latest: "B",
  });
  t.match(healthy, /\n\nRecovery window: A to B\n$/);
  const lacking = text(condition("Archiving", "False", "NoBackup", "create one"), { latest: "B" });
  t.match(lacking, /Recovery window: none .* up to B\n\nArchiving +NoBackup +create one\n$/);
  t.notMatch(text(condition("Archiving", "False", "NoArchive", "off")), /Archiving|window/);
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
  const text = renderClusterStatus(cluster as never, none);
  t.match(text, "A plan is approved, and has not finished: Reclone");
  t.notMatch(text, "plan approve");
});

t.test("status shows a long message once, wrapped, and keeps its command whole", async (t) => {
  const command = "kubectl -n db annotate mysqlcluster main approve=abc";
  const cause = "this member has errant transactions: uuid:1-2";
  const message = `${cause}. The member stays outside the group and read-only, and no data is ` +
    `discarded. To replace its data with a clone from the group: ${command}`;
  const quoted = `main-1 is Offline (${message})`;
  const status = {
    instances: [{ name: "main-1", state: "Offline", message }],
    warnings: [{ reason: "Diverged", message: `main-1: ${message}` }],
    conditions: [
      condition("Ready", "False", "Diverged", `1 of 2 members are ONLINE. ${quoted}`),
      condition("Degraded", "True", "Diverged", quoted),
    ],
  };
  const events = [quoted, `main-1 is Offline: ${message}`, `${cause}5`]
    .map((message) => ({ at: "noon", reason: "Diverged", message }));
  const text = renderClusterStatus({ metadata, status } as never, { ...none, events });
  t.match(text, /^db\/main: 1 of 2 members are ONLINE. main-1 is Offline\n/);
  t.match(text.replace(/\n +/g, " "), message);
  for (const part of ["discarded", command, `${cause}5`]) t.equal(text.split(part).length, 2, part);
  t.notMatch(text, /.{101}/);
});

t.test("a status that lists an unready or missing Pod as Online is outdated", async (t) => {
  const instances = ["Online", "Online", "Online", "Down"].map((state, ordinal) => (
    { name: `main-${ordinal}`, ordinal, state }
  ));
  const cluster = { ...aCluster(), status: { instances } } as never;
  const ready = [0, 1, 2].map((ordinal) => aPod(ordinal, { ready: true }));
  t.equal(describeOutdatedStatus(cluster, ready, 0), undefined);
  const outdated = describeOutdatedStatus(cluster, [ready[0]!, aPod(1)], 0);
  t.match(
    renderClusterStatus(cluster, { lag: new Map(), events: [], missing: [], outdated }),
    /^This status is outdated: the Pods main-1, main-2 are not Ready/,
  );
});
