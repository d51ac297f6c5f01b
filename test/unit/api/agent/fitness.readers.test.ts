// Each kind of distrust against each reader of data. Every reader is asked about main-1, which it
// would use if nothing were known against that member. The readers of stored backups see only a
// backup's level, and backup/mark.test.ts continues the table for them.

import t from "tap";
import { chooseSwitchoverTarget } from "../../../../src/agent/act/switchover/target.ts";
import { decide } from "../../../../src/agent/decide/decide.ts";
import type { Facts, RunningServer } from "../../../../src/agent/decide/facts.ts";
import { decideReads } from "../../../../src/agent/decide/reads.ts";
import { assessOutage } from "../../../../src/agent/decide/recovery/outage.ts";
import { extractClusterFacts } from "../../../../src/agent/observe/cluster.ts";
import { ElectionWeightAdjuster } from "../../../../src/agent/tasks/election-weight.ts";
import { type DistrustCause, findRefusal } from "../../../../src/api/agent/fitness.ts";
import type { InstanceReport } from "../../../../src/api/agent/instance-report.ts";
import { listKnownDifferences } from "../../../../src/api/cluster/known-differences.ts";
import type { ClusterStatus } from "../../../../src/api/cluster/status.ts";
import { classifyNewBackup, distrustOf } from "../../../../src/controllers/backup/distrust.ts";
import { findUnfitMembers } from "../../../../src/controllers/jobs/unfit-members.ts";
import { KubectlError } from "../../../../src/plugin/kubectl.ts";
import { checkTrust } from "../../../../src/plugin/trust.ts";
import * as a from "../../agent/builders.ts";
import { DONOR, others, out, outage, TWO } from "../../agent/decide/case-builders.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import { aCluster, anOnlinePod, aReport } from "../../controllers/cluster/builders.ts";

// "-" means that the reader refuses or avoids the member, and "warn" that it uses it with a warning.
// An unverified source holds a cut-over through the site record, and not through the status.
const TABLE = `
                  read  relief  elect  switch  seed  clone  logs  cutover  copy  backup  earlier  connect  member  export
none              use   use     use    use     use   use    use   use      use   use     use      use      use     use
differs           -     -       -      -       -     -      use   -        -     -       warn     -        warn    -
errant            -     -       -      -       use   -      -     -        -     -       use      -        warn    -
misnumbered       -     -       -      -       use   -      -     -        -     -       use      -        warn    -
damaged           -     -       -      -       -     -      use   use      -     use     use      -        warn    -
damagedAlone      use   use     use    use     -     -      use   use      use   use     use      warn     warn    warn
tieOtherSide      -     -       -      -       -     -      use   -        -     warn    warn     -        warn    warn
tie               use   use     use    use     use   -      use   -        use   warn    warn     warn     warn    warn
schemasOtherSide  -     -       -      -       -     -      use   -        -     warn    use      -        warn    warn
schemas           use   use     use    use     use   use    use   -        use   warn    use      warn     warn    warn
source            use   use     use    use     use   use    use   -        use   warn    warn     warn     warn    warn
sourceUnverified  use   use     use    use     use   use    use   use      use   warn    use      warn     warn    warn
unchecked         use   use     -      -       use   use    use   use      use   use     use      use      use     use
`;

type Kind = {
  readonly status?: ClusterStatus;
  readonly report?: Partial<InstanceReport>;
  /** What the member's own agent observes. It then needs no status. */
  readonly local?: Partial<RunningServer>;
};

const POD = "main-1";
const since = "2026-01-03T00:00:00Z";
const verified = (result: object): Kind => ({
  status: { verification: { state: "Different", differing: [], ...result } },
});
const warned = (reason: string, pod: string): Kind => ({
  status: { warnings: [{ reason, message: "", members: [pod] }] },
});

const KINDS: Record<DistrustCause | "misnumbered" | "none", Kind> = {
  none: {},
  differs: verified({ differing: [{ name: POD, since }] }),
  errant: { ...warned("ErrantTransactions", POD), local: { drift: { errant: `${a.GROUP}:11` } } },
  misnumbered: {
    ...warned("ErrantTransactions", POD),
    local: { data: a.data({ isMisnumbered: true }) },
  },
  damaged: { ...warned("PagesDamaged", POD), local: { data: a.data({ damage: "a page" }) } },
  damagedAlone: {
    status: {
      warnings: [{ reason: "PagesDamaged", message: "", members: ["main-0", POD, "main-2"] }],
    },
    local: { data: a.data({ damage: "a page" }) },
  },
  tieOtherSide: verified({ tie: { sides: [["main-0", "main-2"], [POD, "main-3"]], since } }),
  tie: verified({ tie: { sides: [["main-0", POD], ["main-2", "main-3"]], since } }),
  schemasOtherSide: warned("SchemasDiffer", POD),
  schemas: warned("SchemasDiffer", "main-2"),
  source: verified({ differing: [{ name: "source", since }] }),
  sourceUnverified: warned("SourceUnverified", POD),
  unchecked: {
    report: { gtidNumbering: "unchecked" },
    local: { drift: { isNumberingUnchecked: true } },
  },
};

const verdict = (isUsed: boolean) => isUsed ? "use" : "-";
const byLevel = (found?: { level: string }) =>
  found?.level === "doubtful" ? "warn" : verdict(!found);

function byPlugin(...args: Parameters<typeof checkTrust>): string {
  try {
    return checkTrust(...args).includes(POD) ? "warn" : "use";
  } catch (error) {
    if (error instanceof KubectlError && /main-1.*--member/.test(error.message)) return "-";
    throw error;
  }
}

function clusterOf({ status }: Kind, primary = "main-0") {
  const instances = ["main-0", POD].map((name, ordinal) =>
    ({ name, ordinal, state: "Online", role: name === primary ? "primary" : "secondary" }) as const
  );
  return aCluster({}, { ...status, bootstrap: a.cluster().bootstrap as never, instances, primary });
}

async function askAgents(kind: Kind): Promise<Record<string, string>> {
  const object = clusterOf(kind);
  const cluster = extractClusterFacts(object, a.NOW);
  const damage = kind.local?.data?.damage;
  const own = kind.local && !damage ? a.cluster() : cluster;
  // The other agents read the damage mark from the server.
  const seen = (facts: Facts): Facts => ({
    ...facts,
    peers: facts.peers.map((peer) =>
      peer.reachable && peer.address === DONOR ? { ...peer, data: { ...peer.data, damage } } : peer
    ),
  });
  const local = { ...a.up(a.member(1)) as RunningServer, ...kind.local };
  const [primary, member] = [0, 1].map((n) => ({ identity: a.identity(n), multiPrimary: false }));

  const clock = new FakeClock();
  const weight = new ElectionWeightAdjuster({ ...member, clock } as never);
  weight.observe({ cluster: own, local } as never);
  await clock.advance(5_000);
  weight.observe({ cluster: own, local } as never);

  const get = async ({ name }: { name: string }) =>
    name === "main" ? object : anOnlinePod(1, 3, kind.report);
  const reader = { ...primary, clock, client: { of: () => ({ get }) } } as never;
  const { target } = await chooseSwitchoverTarget(reader, [a.row(1)], new AbortController().signal);

  const purged = `${a.GROUP}:1-400`;
  const clone = decide(seen(out({ cluster, relation: { ...a.SAME, purged } })));
  const peers = others().with(
    0,
    a.peer(0, { member: a.member(0, { members: TWO }), data: a.data({ purged }) }),
  );
  const catchUp = decide(
    out({ cluster, peers, relation: { ...a.SAME, missing: `${a.GROUP}:11-500` } }),
  );
  return {
    read: verdict(decideReads(local, { ...member!, evidence: own }).value === "true"),
    relief: verdict(
      decideReads(a.up(a.member(0)), { ...primary!, evidence: cluster }).relief.includes(POD),
    ),
    elect: verdict(!weight.rerunKey()),
    switch: verdict(target !== undefined),
    seed: verdict(assessOutage(seen(outage(2, { 0: 9, 1: 10, 2: 10 })), cluster)?.seed === 1),
    clone: verdict(clone.type === "clone" && clone.donor === DONOR),
    logs: verdict(catchUp.type === "catch-up" && catchUp.source === DONOR),
    cutover: verdict(listKnownDifferences(object.status).length === 0),
  };
}

function askOperatorAndPlugin(kind: Kind): Record<string, string> {
  const cluster = clusterOf(kind);
  const reports = new Map([[POD, aReport(kind.report)]]);
  const earlier = {
    spec: { cluster: { name: "main" } },
    status: { instance: POD, timeCompleted: "2026-01-02T00:00:00Z", outcome: { location: "b" } },
  };
  return {
    copy: verdict(!findUnfitMembers(cluster, reports).has(POD)),
    backup: byLevel(classifyNewBackup(POD, { cluster, reports })),
    earlier: byLevel(distrustOf(earlier as never, cluster)),
    connect: byPlugin("connect", cluster, { replica: true }),
    member: byPlugin("export", cluster, { member: POD }),
    export: byPlugin("export", clusterOf(kind, POD), {}),
  };
}

const [readers = [], ...rows] = TABLE.trim().split("\n").map((line) => line.split(/ +/));
for (const [name, kind] of Object.entries(KINDS)) {
  t.test(name, async (t) => {
    const cells = rows.find(([first]) => first === name)?.slice(1) ?? [];
    t.strictSame(
      { ...await askAgents(kind), ...askOperatorAndPlugin(kind) },
      Object.fromEntries(readers.map((reader, index) => [reader, cells[index]])),
    );
  });
}

t.test("a primary that differs does not disqualify the members with other schemas", async (t) => {
  const evidence = { differing: [{ name: "main-0", since }], schemaOutliers: [POD, "main-2"] };
  t.equal(findRefusal("clone", POD, { ...evidence, primary: "main-0" }), undefined);
  t.equal(findRefusal("seed", POD, evidence), undefined);
});

t.test("while a generated column is unsafe, only the primary is copied", async (t) => {
  const object = clusterOf(warned("GeneratedColumnsUnsafe", POD));
  t.strictSame([...findUnfitMembers(object).keys()], [POD]);
  const relation = { ...a.SAME, purged: `${a.GROUP}:1-400` };
  for (const clone of [0, 1]) {
    const facts = out({ cluster: extractClusterFacts(object, a.NOW), relation });
    const action = decide({ ...facts, history: { ...facts.history, failures: { clone } } });
    t.match(action, { type: "clone", donor: /^main-0\./ }, `after ${clone} failed clones`);
  }
});
