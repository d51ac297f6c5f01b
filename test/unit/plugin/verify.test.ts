// What `kubectl mysql verify` requests, prints and exits with.

import t from "tap";
import type { Cluster } from "../../../src/api/cluster/cluster.ts";
import { sealKeys } from "../../../src/mysql/verify/sealed-keys.ts";
import { KubectlError } from "../../../src/plugin/kubectl.ts";
import { keepMember, verifyCluster } from "../../../src/plugin/verify.ts";
import { skippingClock } from "../verify/builders.ts";

const report = {
  ...{ isComplete: false, phase: "members", tables: 4, comparedTables: 1 },
  ...{ rows: 900, comparedRows: 300, omitted: 0 },
  ...{ differences: [], undecided: [], different: [], equal: [] },
};
const SECRET = "0123456789abcdef".repeat(4);
const OLD = { state: "Equal", differing: [], request: "old", message: "stale" };
const RUNNING = { ...OLD, state: "Running", request: "new", job: "j", startedAt: "noon", report };

/** Each read returns the next status, and the last one stays. */
async function run(statuses: (object | undefined)[], load?: string) {
  const [annotations, lines]: [string[], string[]] = [[], []];
  const read = (): Cluster => {
    const verification = statuses.length > 1 ? statuses.shift() : statuses[0];
    if (verification instanceof Error) throw verification;
    return { metadata: { name: "m" }, status: { verification } } as Cluster;
  };
  const result = await verifyCluster({
    read,
    annotate: (...given) => annotations.push(...given),
    progress: (line) => lines.push(line),
    query: (member: string) => member === "m-0" ? SECRET : "",
    clock: skippingClock(),
  }, load);
  return { ...result, annotations, lines };
}

t.test("it ignores an earlier result, shows progress and outlasts an API error", async (t) => {
  const equal = { ...RUNNING, state: "Equal", message: "all is well" };
  const result = await run([OLD, OLD, RUNNING, new KubectlError("away"), RUNNING, equal], "50");
  t.match(result.annotations, [/^mysql.oracle.com\/verify=\d/, "mysql.oracle.com/verify-load=50"]);
  t.strictSame(result.lines, ["Comparing the members: 1 of 4 tables, 300 of about 900 rows\n"]);
  t.strictSame([result.code, result.text], [0, "Equal: all is well\n"]);
});

t.test("it prints each difference with its key range, and what was not compared", async (t) => {
  const sealed = await sealKeys("id from 1 to 9", SECRET);
  const difference = { server: "m-2", differFrom: ["m-0", "m-1"], detail: "rows differ" };
  const differences = [
    { ...difference, object: "table a.b", keys: { member: "m-0", sealed } },
    { ...difference, object: "table a.d", keys: { member: "m-1", sealed } },
  ];
  const found = { ...report, differences, omitted: 2, undecided: ["Table a.c: lags"] };
  const result = await run([OLD, { ...RUNNING, state: "Different", message: "m", report: found }]);
  t.equal(result.code, 1);
  t.strictSame(result.text.split("\n").filter(Boolean), [
    "OBJECT     ON   DIFFERS FROM  DETAIL",
    "table a.b  m-2  m-0,m-1       rows differ: id from 1 to 9",
    "table a.d  m-2  m-0,m-1       rows differ: the keys need root's login on m-1",
    "2 more differences: kubectl logs job/j",
    "Not compared: Table a.c: lags",
    "Different: m",
  ]);
});

t.test("it follows a running comparison instead of requesting another", async (t) => {
  const result = await run([RUNNING, { ...RUNNING, state: "Undecided" }]);
  t.strictSame([result.code, result.annotations], [3, []]);
  t.strictSame(result.lines, ["Following the comparison that started at noon\n"]);
});

t.test("it does not take the result of a comparison of some tables for its own", async (t) => {
  const limited = { ...RUNNING, request: OLD.request, scope: "generated" } as const;
  const own = { ...RUNNING, state: "Different", request: "new" } as const;
  const result = await run([limited, { ...limited, state: "Equal" }, own]);
  t.strictSame([result.code, result.annotations.length], [1, 1]);
});

t.test("it fails without an answer, and refuses a wrong load", async (t) => {
  t.match(await run([OLD]), { code: 3, text: /^The operator has not started/ });
  t.match(await run([undefined]), { code: 3 });
  await t.rejects(run([OLD, new KubectlError("away")]), /away/);
  const refused = await run([OLD], "20%");
  t.strictSame([refused.code, refused.annotations], [2, []]);
});

t.test("a tie is printed with the row counts, and a command for each side", async (t) => {
  const found = { object: "table a.b", server: "m-1", differFrom: ["m-0"], detail: "rows differ" };
  const differences = [{ ...found, rowCounts: { "m-1": 100, "m-0": 40 } }];
  const tie = { sides: [["m-0"], ["m-1"]], since: "noon" };
  const tied = { ...RUNNING, state: "Different", tie, report: { ...report, differences } };
  const { code, text } = await run([OLD, tied]);
  t.equal(code, 1);
  t.match(text, "ROWS IN    m-0  m-1\ntable a.b  40   100\n");
  t.match(text, "  kubectl mysql verify m --keep m-0\n  kubectl mysql verify m --keep m-1\n");
});

t.test("--keep names the last comparison, and prints the answer", async (t) => {
  const keep = async (answer: object, annotations = {}) => {
    const written: string[] = [];
    const plans = ["m-1", "m-0"].map((name) => (
      { action: "Reclone", seed: "", hash: `of-${name}`, members: [{ name, fate: "Differs" }] }
    ));
    const status = { plans, verification: { ...OLD, completedAt: "noon", ...answer } };
    const result = await keepMember({
      read: () => ({ metadata: { name: "m", annotations }, status }) as never,
      annotate: (...given) => written.push(...given),
      progress: () => {},
      query: (member: string) => member === "m-0" ? SECRET : "",
      clock: skippingClock(),
    }, "m-1");
    return { ...result, written };
  };
  const key = "mysql.oracle.com/verify-keep";
  t.match(await keep({ differing: [{ name: "m-0", since: "noon", kept: "m-1" }] }), {
    code: 0,
    written: [`${key}=m-1@noon`],
    text: /export m m-0.sql --member m-0\n.*plan approve m of-m-0/s,
  });
  t.match(await keep({ keepRefusal: "Cannot keep it" }), { code: 1, text: "Cannot keep it\n" });
  const unanswered = await keep({}, { [key]: "m-1@noon" });
  t.strictSame([unanswered.code, unanswered.written[1]], [1, `${key}-`], "it is withdrawn");
});

t.test("the effect of --keep on the recovery window is announced in advance", async (t) => {
  const notice = /moves the start of the recovery window/;
  const steps: string[] = [];
  const tie = { sides: [["m-0"], ["m-1"]], since: "noon" };
  const ioFor = (spec: object) => ({
    read: () => {
      const verification = { ...OLD, state: "Different", tie, request: `${steps.length}` };
      return { metadata: { name: "m" }, spec, status: { verification } } as never;
    },
    annotate: () => steps.push("annotate"),
    progress: (line: string) => steps.push(line),
    query: (member: string) => member === "m-0" ? SECRET : "",
    clock: skippingClock(),
  });
  await keepMember(ioFor({ archive: {} }), "m-1");
  t.match(steps, [notice, "annotate"]);
  t.match((await verifyCluster(ioFor({ archive: {} }), undefined)).text, notice);
  t.notMatch((await verifyCluster(ioFor({}), undefined)).text, notice);
});

t.test("it shows the differing lines of a definition", async (t) => {
  const excerpts = { "m-0": [], "m-1": ["`x` int"] };
  const differences = [{
    object: "table a.t",
    server: "m-1",
    differFrom: [],
    detail: "",
    excerpts,
  }];
  const result = await run([OLD, {
    ...RUNNING,
    state: "Different",
    report: { ...report, differences },
  }]);
  t.match(result.text, "Definition of table a.t:\n  only on m-1:  `x` int\n");
  t.has(result.data, { state: "Different" });
});

t.test("it names a diverged member before it requests the comparison", async (t) => {
  const instances = [{ name: "m-1", state: "Offline", waiting: "Diverged" }];
  const steps: string[] = [];
  await verifyCluster({
    read: () => ({ metadata: { name: "m" }, status: { instances } }) as Cluster,
    annotate: () => steps.push("request"),
    progress: (line) => steps.push(line),
    query: (member: string) => member === "m-0" ? SECRET : "",
    clock: skippingClock(),
  }, undefined);
  t.strictSame(steps, ["m-1 cannot be compared now: Diverged\n", "request"]);
});
