// The label of the read Services, in the cases that integration/agent-reads.test.ts leaves out.

import t from "tap";
import { NO_LAG, UNMEASURED_LAG } from "../../../../src/agent/decide/lag.ts";
import { decideStaleReads } from "../../../../src/agent/decide/reads.ts";
import { ReadEndpointTask } from "../../../../src/agent/tasks/read-endpoints.ts";
import { READABLE_LABEL, REPLICA_READS_LABEL } from "../../../../src/api/labels.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";
import { pollTask } from "../poll-task.ts";

const differing = (name: string) => a.cluster({ differing: [{ name, since: "" }] });

/** An agent that has just started, and three ready Pods with this label. */
function start(ordinal: number, { label = "true", multiPrimary = false } = {}) {
  const clock = new FakeClock();
  const pods = [0, 1, 2].map((n) => ({
    metadata: { name: `main-${n}`, uid: `uid-${n}`, labels: { [READABLE_LABEL]: label } },
    status: { conditions: [{ type: "Ready", status: "True" }] },
  }));
  type Ref = { name: string };
  const get = async ({ name }: Ref) => pods.find(({ metadata }) => metadata.name === name)!;
  const patch = async (ref: Ref, { body }: { body: { metadata: object } }) =>
    Object.assign((await get(ref)).metadata, body.metadata);
  const server = { closings: 0, withSession: async () => ++server.closings };
  const client = { of: () => ({ get, patch }) };
  const options = {
    client,
    clock,
    identity: a.identity(ordinal),
    local: server,
    log,
    multiPrimary,
  };
  const roles = { isServiceMoving: (): boolean => false };
  const lag = { state: NO_LAG };
  const task = new ReadEndpointTask({ ...options, lag, roles } as never);
  const members = multiPrimary ? [0, 1, 2].map((n) => a.row(n, { role: "PRIMARY" })) : a.THREE;
  const pass = async (seconds: number, view: object = {}) => {
    for (let second = 0; second < seconds; second++) {
      pollTask(
        task,
        { local: a.up(a.member(ordinal, { members })), cluster: a.cluster(), ...view },
        clock,
      );
      await settle();
      await clock.advance(1_000);
    }
    return pods[ordinal]?.metadata.labels[READABLE_LABEL];
  };
  return { clock, lag, pass, pods, roles, server };
}

t.test("the primary serves reads once the secondaries' Pods are being deleted", async (t) => {
  const { pass, pods } = start(0);
  Object.assign(pods[1]!.metadata, { deletionTimestamp: "now" });
  t.equal(await pass(1), "spare");
  Object.assign(pods[2]!.metadata, { deletionTimestamp: "now" });
  t.equal(await pass(1), "true");
});

t.test("a new primary changes no label before the primary Service has moved", async (t) => {
  const { pass, roles } = start(0);
  roles.isServiceMoving = () => true;
  t.equal(await pass(1), "true");
  roles.isServiceMoving = () => false;
  t.equal(await pass(2), "spare");
});

t.test("connections are closed once, after the routing has changed", async (t) => {
  for (const multiPrimary of [false, true]) {
    const { pass, server } = start(1, { multiPrimary });
    t.equal(await pass(1), "true");
    t.equal(await pass(4, { cluster: differing("main-1") }), "false");
    t.equal(server.closings, 0);
    t.equal(await pass(90, { cluster: undefined }), "false", "the verdict outlasts the cache");
    t.equal(server.closings, 1);
  }
});

t.test("the only primary and a paused Cluster keep their connections", async (t) => {
  for (const [ordinal, paused] of [[0, false], [1, true]] as const) {
    const { pass, server } = start(ordinal);
    t.equal(await pass(20, { cluster: { ...differing(`main-${ordinal}`), paused } }), "false");
    t.equal(server.closings, 0);
  }
});

t.test("a restarted agent keeps an unfit member out until its checks have run", async (t) => {
  const { pass } = start(1, { label: "false" });
  t.equal(await pass(25), "false");
  t.equal(await pass(10), "true");
  t.equal(await start(1, { label: "false" }).pass(60, { cluster: undefined }), "false");
});

t.test("in a tie, the group's primary counts, and not an outdated status", async (t) => {
  const tie = { sides: [["main-1"], ["main-0"], ["main-2"]], since: "" };
  const view = { cluster: a.cluster({ tie, primary: "main-1" }) };
  t.equal(await start(0).pass(1, view), "true");
  t.equal(await start(1).pass(1, view), "false");
});

t.test("a member outside the group removes its label, but not that of a replacement Pod", async (t) => {
  const view = { local: a.up(a.outside(1)) };
  t.equal(await start(1).pass(1, view), null);
  const { pass, pods } = start(1);
  pods[1]!.metadata.uid = "new";
  t.equal(await pass(1, view), "true");
});

t.test("a lagging primary leaves after a deadline, also if it has just been elected", async (t) => {
  for (const multiPrimary of [true, false]) {
    const { clock, lag, pass } = start(0, { label: "spare", multiPrimary });
    t.equal(await pass(1), "true");
    lag.state = { ...NO_LAG, staleSince: clock.monotonic() };
    t.equal(await pass(8), "true", "it waits for another member to take over");
    t.equal(await pass(3), "spare");
  }
});

t.test("with unsafe generated columns, only the primary serves NAME-readable", async (t) => {
  const view = { cluster: a.cluster({ hasUnsafeColumns: true }) };
  t.equal(await start(0).pass(1, view), "true");
  t.equal(await start(1, { multiPrimary: true }).pass(1, view), "true", "all are primaries");
  const { pass, pods, server } = start(1);
  const primary = pods[0]!.metadata.labels;
  primary[READABLE_LABEL] = "spare";
  t.equal(await pass(20, view), "true", "the secondary waits for the primary");
  primary[READABLE_LABEL] = "true";
  t.equal(await pass(2, view), "spare");
  t.match(pods[1]!.metadata.labels, { [REPLICA_READS_LABEL]: "true" });
  t.equal(server.closings, 0);
  Object.assign(pods[0]!.metadata, { deletionTimestamp: "now" });
  t.equal(await pass(60, view), "spare", "it does not return in a failover");
  t.equal(server.closings, 1);
  t.equal(await pass(1), "true");
});

t.test("a restarted agent keeps the label until it has measured the lag", async (t) => {
  for (const label of ["true", "spare"]) {
    const { lag, pass } = start(1, { label });
    lag.state = UNMEASURED_LAG;
    t.equal(await pass(40), label);
    lag.state = NO_LAG;
    t.equal(await pass(1), "true");
  }
});

t.test("a lagging member leaves NAME-replicas at once, and NAME-readable once relieved", async (t) => {
  const lagging = { inReadable: true, lags: true };
  const cases = [
    ["its own lag is not published yet", { ...lagging, lags: false }, true, "true"],
    ["no other member has taken over", lagging, false, "true"],
    ["another member is current", lagging, true, "spare"],
    ["it has left before", { ...lagging, inReadable: false }, false, "spare"],
  ] as const;
  for (const [name, own, isRelieved, readable] of cases) {
    const labels = decideStaleReads({ isRelieved, own, staleForMs: 0 });
    t.strictSame(labels, { readable, replicas: null }, name);
  }
});
