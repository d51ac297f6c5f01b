// How a comparison of the data starts, ends and is repeated, and the Job that runs it.
// schedule.test.ts has the comparisons that start by default.

import t from "tap";
import type { Verification, VerificationReport } from "../../../../src/api/cluster/verification.ts";
import type { StatefulSet } from "../../../../src/api/kinds.ts";
import { VERIFY_ANNOTATION, VERIFY_LOAD_ANNOTATION } from "../../../../src/api/labels.ts";
import { formatTime } from "../../../../src/base/clock.ts";
import {
  planVerification,
  type VerificationInput,
  type VerificationPlan,
} from "../../../../src/controllers/verify/plan.ts";
import { aCluster, bootstrapped, DATA_VOLUME, liveObjects, NOW } from "../cluster/builders.ts";
import { aJob, aTry, unscheduled } from "../job-builders.ts";

const ago = (minutes: number): string => formatTime(NOW - minutes * 60_000);
const MEMBERS = ["main-0", "main-1", "main-2"];
const replica = {
  enabled: true,
  source: { host: "old", credentialsSecret: { name: "login" }, insecureSkipTLSVerify: true },
};
const STANDBY = { spec: { replica }, status: { replica: { role: "Standby", state: "Following" } } };
const ACTIVE = { spec: { replica }, status: { replica: { role: "Active", state: "Active" } } };
const REQUESTED = { annotations: { [VERIFY_ANNOTATION]: "b" } };

type Situation = Partial<Pick<VerificationInput, "jobs" | "pods">> & {
  spec?: object;
  status?: object;
  annotations?: Record<string, string>;
};

function plan(verification: Verification | undefined, situation: Situation = {}): VerificationPlan {
  const { annotations = {}, spec, status, ...rest } = situation;
  const healthy = { members: 3, onlineMembers: 3, bootstrap: { at: ago(1000) } };
  const plain = aCluster(
    { ...DATA_VOLUME, verifySchedule: "never", ...spec },
    { ...bootstrapped(), ...healthy, verification, ...status },
  );
  const cluster = { ...plain, metadata: { ...plain.metadata, annotations } };
  const statefulSet = liveObjects(plain).find(({ kind }) => kind === "StatefulSet") as StatefulSet;
  return planVerification({ cluster, statefulSet, reports: [], jobs: [], pods: [], ...rest }, NOW);
}

const listed = (...names: string[]) => names.map((name) => ({ name, since: ago(100) }));
const requestOf = ({ create }: VerificationPlan) =>
  JSON.parse(create?.spec.template.spec?.containers[0]?.args?.[2] ?? "{}");

function running(report: Partial<VerificationReport>, differing = listed()): Verification {
  const counters = { tables: 1, comparedTables: 1, rows: 1, comparedRows: 1, omitted: 0 };
  const lists = { differences: [], undecided: [], different: [], equal: [] };
  return {
    ...{ state: "Running", job: "j", request: "a", startedAt: ago(1), differing },
    report: { isComplete: true, phase: "members", ...counters, ...lists, ...report },
  };
}

t.test("the refusal of a choice lasts until the next comparison", async (t) => {
  const keepRefusal = "Cannot keep it";
  const cleared = { keepRefusal: undefined };
  const done = { ...running({}), state: "Equal", completedAt: ago(1), keepRefusal } as const;
  t.equal(plan(done).notices, undefined);
  t.strictSame(plan(done, REQUESTED).notices, cleared);
  const refusedMeanwhile = { ...running({ equal: MEMBERS }), keepRefusal };
  t.strictSame(plan(refusedMeanwhile).notices, cleared);
});

t.test("each new value of the annotation starts one Job", async (t) => {
  t.strictSame(plan(undefined), {});
  const first = plan(undefined, REQUESTED);
  t.match(first.next, { state: "Running", request: "b", job: first.create?.metadata.name });
  t.equal(plan(undefined, REQUESTED).next?.job, first.next?.job, "also after a crash");

  const done = { ...running({}, listed("main-2")), state: "Different", equalAt: ago(9) } as const;
  t.equal(plan({ ...done, request: "b" }, REQUESTED).create, undefined);
  const second = plan(done, REQUESTED).next;
  t.not(second?.job, first.next?.job);
  t.strictSame([second?.report, second?.differing], [undefined, listed("main-2")]);
  t.equal(second?.equalAt, ago(9));
  const busy = plan(running({ isComplete: false }), { ...REQUESTED, jobs: [aJob("j")] });
  t.strictSame([busy.create, busy.next?.request], [undefined, "a"], "after the running one");
});

t.test("a request that cannot run is answered as undecided", async (t) => {
  const load = (value: string) => ({ ...REQUESTED.annotations, [VERIFY_LOAD_ANNOTATION]: value });
  const rows: [Situation, RegExp][] = [
    [{ spec: { paused: true } }, /spec.paused is set/],
    [{ status: { onlineMembers: 0 } }, /has no ONLINE member/],
    [{ annotations: load("0") }, /verify-load must be a number from 1 to 100/],
    [{ annotations: load("101") }, /verify-load must be/],
  ];
  for (const [situation, message] of rows) {
    const { create, event, next } = plan(undefined, { ...REQUESTED, ...situation });
    t.equal(create, undefined);
    t.match(next, { state: "Undecided", request: "b", message });
    t.match(event, { type: "Warning", reason: "VerificationUndecided", message });
  }
  t.equal(requestOf(plan(undefined, { annotations: load("55") })).loadPercent, 55);
});

t.test("the Job gets the source only on a standby, and no secret that it does not need", async (t) => {
  const spec = { replica, sslSecret: { name: "tls" } };
  const standby = plan(undefined, { ...REQUESTED, ...STANDBY, spec });
  const { backoffLimit, template } = standby.create?.spec ?? {};
  const volumes = template?.spec?.volumes ?? [];
  t.match(requestOf(standby), {
    members: 3,
    loadPercent: 20,
    replica: { source: { host: "old" } },
  });
  t.strictSame(
    volumes.flatMap(({ secret }) =>
      secret?.items?.map(({ key }) => `${secret.secretName}/${key}`) ?? []
    ),
    ["main-root-password/password", "tls/ca.crt", "login/username", "login/password"],
  );
  t.strictSame(
    template?.spec?.containers[0]?.volumeMounts?.map(({ name }) => name).sort(),
    volumes.map(({ name }) => name).sort(),
  );
  t.strictSame(template?.metadata?.labels, { "mysql.oracle.com/client-of": "main" });
  const source = { ...replica.source, insecureSkipTLSVerify: false };
  const refused = plan(undefined, {
    ...REQUESTED,
    ...STANDBY,
    spec: { replica: { ...replica, source } },
  });
  t.equal(refused.create, undefined, "an untrusted source gets no password");
  t.match(refused.next, { state: "Undecided", message: /has a caBundle/ }, "and nothing is Equal");
  const generated = plan(undefined, { ...REQUESTED, spec: { generateCertificates: true } });
  t.has(generated.create?.spec.template.spec?.volumes?.find(({ name }) => name === "operator-ca"), {
    secret: { items: [{ key: "ca.crt" }] },
  });
  t.equal(backoffLimit, 0);
  t.equal(standby.create?.spec.podFailurePolicy, undefined, "an eviction starts no second Pod");
  t.equal(requestOf(plan(undefined, { ...REQUESTED, ...ACTIVE })).replica, undefined);
});

t.test("a report decides the state and the differing servers", async (t) => {
  const fresh = [{ name: "main-1", since: ago(1) }];
  const rows: [string, Verification, string, string, object[]][] = [
    ["all equal", running({ equal: MEMBERS }, listed("main-2")), "Equal", "DataEqual", []],
    [
      "a differing primary that no member agrees with",
      running({ equal: ["main-0"], different: ["main-1"] }, listed("main-0")),
      "Different",
      "DataDiffers",
      [...listed("main-0"), ...fresh],
    ],
    ["a removed member", running({ equal: MEMBERS }, listed("main-4")), "Equal", "DataEqual", []],
    ["a difference", running({ different: ["main-1"] }), "Different", "DataDiffers", fresh],
    [
      "the same one again",
      running({ different: ["main-1"], undecided: ["x"] }, listed("main-1")),
      ...["Different", "DataDiffers", fresh] as [string, string, object[]],
    ],
    [
      "a member that was not reached",
      running({ equal: ["main-0", "main-1"], undecided: ["x"] }, listed("main-2")),
      ...["Undecided", "VerificationUndecided", listed("main-2")] as [string, string, object[]],
    ],
  ];
  for (const [name, verification, ...expected] of rows) {
    const { event, next } = plan(verification);
    t.strictSame([next?.state, event?.reason, next?.differing], expected, name);
    t.equal(next?.equalAt, next?.state === "Equal" ? ago(0) : undefined);
  }
});

t.test("a Job that ends without a result clears nothing, and keeps what it has proven", async (t) => {
  const partial = { isComplete: false, equal: MEMBERS };
  const killed = { jobs: [aJob("j", "failed")], pods: [aTry("verify", 1, [137, "out of memory"])] };
  const rows: [Situation, RegExp][] = [
    [{}, /Job j was deleted/],
    [killed, /Job j has failed: out of memory/],
    [{ jobs: [aJob("j", "complete")] }, /it has reported no result/],
  ];
  for (const [situation, message] of rows) {
    const { next } = plan(running(partial, listed("main-2")), situation);
    t.match(next, { state: "Undecided", message });
    t.strictSame(next?.differing, listed("main-2"));
    const proven = plan(running({ ...partial, different: ["main-1"] }), situation).next;
    t.match(proven, { state: "Different", message, differing: [{ name: "main-1" }] });
  }
});

t.test("a running Job's differences count at once, and its obstacles are shown", async (t) => {
  const verification = running({ isComplete: false, different: ["main-1"] });
  const { event, next } = plan(verification, { jobs: [aJob("j")], pods: [unscheduled("no room")] });
  t.match(next, {
    state: "Running",
    differing: [{ name: "main-1" }],
    message: /blocked: .*no room/,
  });
  t.match(event, { type: "Warning", message: /no room/ });
});

t.test("the source stays listed only while the Cluster is a standby", async (t) => {
  const verification = { state: "Different", differing: listed("source") } as const;
  t.strictSame(plan(verification, STANDBY).next?.differing, listed("source"));
  t.strictSame(plan(verification, { spec: { replica } }).next?.differing, listed("source"));
  t.strictSame(plan(verification, ACTIVE).next?.differing, []);
});

t.test("a comparison is repeated after a clone, once the Cluster is healthy", async (t) => {
  const differs = { state: "Different", differing: listed("main-2"), startedAt: ago(100) } as const;
  const tried = { ...differs, startedAt: ago(8), completedAt: ago(6), repeats: 1 };
  const cloned = (minutes: number, more = {}) => (
    { status: { recovery: { completedAt: ago(minutes) }, ...more } }
  );
  const copied = (state: string) => (
    {
      spec: { replica },
      status: { bootstrap: { at: ago(9) }, replica: { role: "Standby", state } },
    }
  );
  const source = { ...differs, differing: listed("source") };
  const rows: [string, Verification, Situation, boolean][] = [
    ["no clone", differs, {}, false],
    ["an earlier clone", differs, cloned(200), false],
    ["a clone", differs, cloned(9), true],
    ["a plan that may go on to another member", differs, cloned(0.1), false],
    ["a member is missing", differs, cloned(9, { onlineMembers: 2 }), false],
    ["nothing differs", { ...differs, differing: [] }, cloned(9), false],
    ["an undecided repeat", tried, cloned(9), true],
    ["a recent one", { ...tried, completedAt: ago(1) }, cloned(9), false],
    ["the third one", { ...tried, repeats: 3 }, cloned(9), false],
    ["another clone", { ...tried, repeats: 3 }, cloned(2), true],
    ["a new copy of a standby", source, copied("Following"), true],
    ["one that does not follow yet", source, copied("Connecting"), false],
  ];
  for (const [name, verification, situation, starts] of rows) {
    t.equal(plan(verification, situation).create !== undefined, starts, name);
  }
  t.equal(plan({ ...tried, completedAt: ago(1) }, cloned(9)).recheckAfterMs, 240_000);
  t.equal(plan(tried, cloned(9)).next?.repeats, 2);
});

t.test("a schedule starts a comparison when it is due, or says why it has no result", async (t) => {
  const ended = (minutes: number, more = {}): Verification => (
    { state: "Equal", differing: [], completedAt: ago(minutes), ...more }
  );
  const every = (verifySchedule: string, more = {}) => ({ spec: { verifySchedule, ...more } });
  const hourly = every("0 * * * *");
  const down = { instances: [{ name: "main-1", ordinal: 1, state: "Down" }] };
  const chosen = { differing: [{ name: "main-1", since: ago(90), kept: "main-0" }] };
  const blocked = { ...hourly, jobs: [aJob("j")], pods: [unscheduled("no room")] };
  const rows: [Verification | undefined, Situation, RegExp][] = [
    [undefined, hourly, /^starts$/],
    [ended(61), hourly, /^starts$/],
    [ended(61), every("@every 1h"), /^starts$/],
    [ended(0), hourly, /^$/],
    [running({ equal: MEMBERS }), every("* * * * *"), /^$/],
    [undefined, { ...hourly, status: { bootstrap: {} } }, /^$/],
    [undefined, every("@hourly", { stopped: true }), /^$/],
    [undefined, every("weekly"), /^Correct spec.verifySchedule: "weekly" has 1 fields/],
    [undefined, every("0 0 30 2 *"), /is never due/],
    [undefined, every("@hourly", { paused: true }), /cannot start: spec.paused is set/],
    [ended(61), { ...hourly, status: down }, /cannot start: main-1 is not ONLINE/],
    [ended(61, chosen), hourly, /cannot start: it would void the choice of main-0/],
    [running({ isComplete: false }), blocked, /no room/],
    [running({ undecided: ["lags"] }), hourly, /^The comparison is undecided: lags/],
  ];
  for (const [verification, situation, expected] of rows) {
    const { create, notices } = plan(verification, situation);
    t.match(`${create ? "starts" : ""}${notices?.scheduleWarning ?? ""}`, expected);
  }
  t.equal(plan(ended(0), every("@every 1h")).recheckAfterMs, 20 * 60_000);
  t.ok(plan(undefined, { ...REQUESTED, ...every("weekly") }).create, "the spec stays valid");

  const warned = { scheduleWarning: "The comparison is undecided: lags" };
  const cleared = { scheduleWarning: undefined, isWarningUndecided: undefined };
  t.equal(plan(ended(61, warned), hourly).notices, undefined, "it stays during the next run");
  t.strictSame(plan({ ...running({ equal: MEMBERS }), ...warned }, hourly).notices, cleared);
  t.strictSame(plan(ended(0, warned)).notices, cleared);

  const undecided = plan(ended(0, { state: "Undecided", message: "reworded" }), hourly).notices;
  t.match(undecided, { scheduleWarning: /^reworded/, isWarningUndecided: true });
  t.equal(plan(ended(61, { ...undecided }), hourly).notices, undefined, "the field decides");
  const other = { ...warned, isWarningUndecided: false };
  t.strictSame(plan(ended(61, other), hourly).notices, cleared);
});
