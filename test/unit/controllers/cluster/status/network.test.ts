import t from "tap";
import { renderInstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import type { Pod } from "../../../../../src/api/kinds.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { awaitsReport } from "../../../../../src/controllers/cluster/model/stale-reports.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aReport,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  NOW,
} from "../builders.ts";
import { eventsBetween, healthy, statusOf, verdict } from "./builders.ts";

const online = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal));
const ago = (seconds: number) => formatTime(NOW - seconds * 1000);
const fault = (ordinal: number, step: string) => ({ pod: `main-${ordinal}`, step, detail: "why" });
const blaming = (step: string, size = 2) =>
  [0, 1].map((ordinal) => anOnlinePod(ordinal, size, { unreachable: [fault(2, step)] }));
const joiner = aPod(2, { report: { state: "Offline", quorum: false, hasData: false } });

function summarise(pods: Pod[], cluster = healthy) {
  const status = statusOf(pods, cluster);
  const verdicts = ["Ready", "Available", "Degraded"].map((type) => verdict(status, type));
  return [...verdicts, ...(status.warnings ?? []).map(({ message }) => message)].join(" | ");
}

t.test("an unreachable member is named with the step, its usual cause and an Event", async (t) => {
  const causes = {
    name: "cluster domain",
    connection: "NetworkPolicies",
    handshake: "MTU",
    certificate: "same CA",
    login: "same password",
    future: "",
  };
  for (const [step, cause] of Object.entries(causes)) {
    const pods = [...blaming(step), joiner];
    t.match(
      summarise(pods),
      new RegExp(
        "^False MemberUnreachable . True PrimaryOnline . True MemberUnreachable . Connections " +
          `fail at the step "${step}" \\(why\\): main-0 cannot reach main-2; main-1 cannot reach ` +
          `main-2.*${cause}.*` + "Only connections of main-2 fail",
      ),
    );
    t.match(eventsBetween(statusOf(online), statusOf(pods)).join(), /Warning MemberUnreachable/);
    t.equal(verdict(statusOf(pods), "Progressing"), "False MemberUnreachable");
  }
  t.match(
    summarise([...blaming("connection", 3), online[2]!]),
    /^True AllMembersOnline . True PrimaryOnline . True MemberUnreachable/,
    "the open connections still work",
  );
  const oneLink = [blaming("connection")[0]!, anOnlinePod(1, 2), joiner];
  t.notMatch(summarise(oneLink), /Only/, "one broken link has no odd member");
});

t.test("a member that is not known to run is not blamed on the network", async (t) => {
  const pods = [
    aPod(2, { report: { state: "Down" } }),
    aPod(2, { report: { state: "Offline" }, leaving: true }),
    aPod(2, { report: {}, readySince: ago(60), containers: { ready: true } }),
  ];
  for (const pod of pods) t.notMatch(summarise([...blaming("connection"), pod]), /cannot reach/);
});

t.test("an agent that has stopped reporting is named", async (t) => {
  const named = /^False NoReport .* The agent of main-2 cannot reach the API server/;
  const report = { role: "secondary" as const };
  const rows: [string, Parameters<typeof aPod>[1], boolean][] = [
    ["its Pod turned unready", { report, readySince: ago(40) }, true],
    ["its Pod is Ready again", { report, ready: true, readySince: ago(40) }, true],
    ["it has never reported", { agent: { state: { running: { startedAt: ago(40) } } } }, true],
    ["it still has time", { report, readySince: ago(30) }, false],
    ["it has answered", { report: { ...report, observedAt: ago(39) }, readySince: ago(40) }, false],
    ["its node is lost", { report, readySince: ago(40), containers: { ready: true } }, false],
    ["it is too old to answer", { report: { agentVersion: "0.5.0" }, readySince: ago(40) }, false],
  ];
  for (const [name, options, isNamed] of rows) {
    t.equal(named.test(summarise(online.with(2, aPod(2, options)))), isNamed, name);
  }
  t.match(summarise([...blaming("api", 3), online[2]!]), named, "its peers say so");

  const back = online.with(2, aPod(2, { report, ready: true, readySince: ago(1) }));
  const unknown = { name: "main-2", ordinal: 2, state: "Unknown" as const, since: ago(10) };
  const cluster = aCluster(DATA_VOLUME, bootstrapped({ instances: [unknown] }));
  t.match(summarise(back, cluster), /^False/, "readiness alone does not end the state Unknown");
  const isPolled = (pods: Pod[]) => awaitsReport(aSnapshot({ pods }));
  t.strictSame([isPolled(back), isPolled(online)], [true, false]);
});

t.test("a hung agent is named instead of the network", async (t) => {
  const report = { role: "secondary" as const };
  const hung = aPod(2, { report, readySince: ago(40) });
  const withProbe = (livenessProbe: object): Pod => ({
    ...hung,
    spec: { containers: [], initContainers: [{ name: "agent", livenessProbe }] },
  });
  const text = summarise([...blaming("agent", 3), withProbe({ terminationGracePeriodSeconds: 5 })]);
  t.match(text, /^False NoReport .* The agent of main-2 hangs: .* within two minutes/);
  t.notMatch(text, /API server|NetworkPolicies/);
  t.match(summarise([...blaming("agent", 3), withProbe({})]), /stop the container agent/);
  t.match(summarise([...blaming("api", 3), hung]), /main-2 cannot reach the API server, so/);
  t.match(summarise(online.with(2, hung)), /API server or hangs/, "no peer can tell");
  t.equal(summarise([...blaming("agent", 3), online[2]!]), summarise(online), "it is back");
});

t.test("a report in the Cluster's status replaces an older one of the same Pod", async (t) => {
  const pods = online.map((pod) => ({ ...pod, metadata: { ...pod.metadata, uid: "new" } }));
  const withRefused = (podUid: string, observedAt: string, more = {}) => {
    const refusal = { podUid, error: "webhook is down" };
    const report = aReport({ role: "primary", viewId: "1:3", observedAt, refusal, ...more });
    const refusedReports = { "main-0": renderInstanceReport(report) };
    return summarise(pods, aCluster(DATA_VOLUME, bootstrapped({ refusedReports })));
  };
  t.match(withRefused("new", ago(1)), /^False NoReport . True .*Pods main-0.*webhook is down/);
  t.match(withRefused("new", ago(1), { isUnrouted: true }), /^False NoPrimary . False NoPrimary/);
  t.equal(withRefused("old", ago(1)), summarise(pods));
  t.equal(withRefused("new", "2026-01-01T11:00:00Z"), summarise(pods));
});

t.test("a member that works on a silent node is named", async (t) => {
  const silent = aPod(2, { report: { role: "secondary" }, containers: { ready: true } });
  t.match(
    summarise([online[0]!, online[1]!, silent]),
    /^False NoReport .*main-2 is ONLINE in the group, but its node .* kubelet.* node is down, the other agents/,
  );
  t.notMatch(summarise([anOnlinePod(0, 2), anOnlinePod(1, 2), silent]), /NoReport/, "it is lost");
});

t.test("a member's message tells a silent node and a stopping Pod from other causes", async (t) => {
  const messageOf = (pod: Pod) =>
    statusOf([anOnlinePod(0, 2), anOnlinePod(1, 2), pod]).instances?.[2]?.message;
  const silent = aPod(2, { report: {}, containers: { ready: true } });
  t.match(messageOf(silent), /no longer Ready, because its node has stopped reporting$/);
  const leaving = aPod(2, { report: { state: "Unreachable" }, leaving: true });
  t.equal(messageOf(leaving), "its Pod is stopping");
});
