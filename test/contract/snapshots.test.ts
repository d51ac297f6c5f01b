// Volume snapshots that are cut during commits, DDL and XA transactions restore to exact rows.
// SNAPSHOTS sets their number.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import t from "tap";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import { GtidSet } from "../../src/mysql/replication/gtid.ts";
import { safety } from "../safety.ts";
import { executed } from "./recovery-stage.ts";
import { readFacts } from "./snapshot-ledger.ts";
import { LATEST, type Snapshot, SnapshotStage } from "./snapshot-stage.ts";

const COUNT = Number(process.env.SNAPSHOTS ?? 4);
const LIMIT_MS = 600_000 + COUNT * 60_000;
t.setTimeout(LIMIT_MS);
const textOf = (gtids: string): string => String(new GtidSet(gtids));

async function cutUnderLoad(stage: SnapshotStage) {
  const { ledger, primary, secondary } = stage;
  const snapshots: (Snapshot & { acknowledged: GtidSet })[] = [];
  for (let n = 0; n < COUNT; n++) {
    const { acknowledged } = ledger;
    const donor = n % 3 === 1 ? primary : secondary;
    const [choice] = await Promise.all([stage.chooseDonor(donor), ledger.write("commits0", 3)]);
    const cutSoon = async () => {
      // A secondary starts a long ALTER when the primary has finished it.
      const altered = n % 4 === 0 || n % 12 === 1 ? ledger.write("alter") : undefined;
      if (donor === secondary) await altered;
      const rotated = n % 5 === 2 ? donor.server.query("FLUSH LOCAL BINARY LOGS") : undefined;
      const snapshot = await ledger.during(["ddl", "accounts"], 0, async () => {
        await pause(20 + n * 37 % 100);
        return await stage.cut(choice);
      });
      await Promise.all([altered, rotated]);
      return snapshot;
    };
    const snapshot = await ledger.during(["commits0", "commits1", "xa"], 10, cutSoon);
    snapshots.push({ ...snapshot, acknowledged });
  }
  return snapshots;
}

/** What a server recovers if it is started as for an uploaded backup. */
async function recoverWithoutBinaryLog(stage: SnapshotStage, snapshot: Snapshot) {
  await using volume = await stage.copy(snapshot);
  await using pod = await stage.restorePod(snapshot, volume, { port: 16_112 });
  await pod.prepare();
  await pod.startServer("--skip-log-bin");
  using session = await pod.session();
  return { gtids: textOf(await readExecutedGtids(session)), facts: await readFacts(session) };
}

async function restore(stage: SnapshotStage, snapshot: Snapshot) {
  await using volume = await stage.copy(snapshot);
  await using pod = await stage.restorePod(snapshot, volume, LATEST);
  await pod.prepare();
  await pod.startServer();
  using before = await pod.session();
  const recovered = {
    gtids: textOf(await readExecutedGtids(before)),
    facts: await readFacts(before),
  };
  await pod.finish();
  using after = await pod.openResult();
  const replayed = { gtids: textOf(await readExecutedGtids(after)), facts: await readFacts(after) };
  return { recovered, replayed };
}

t.test("snapshots under load", { timeout: LIMIT_MS }, async (t) => {
  const stage = await SnapshotStage.open(t, 16_110);
  const { ledger, primary } = stage;
  await stage.recovery.archive(primary.server);
  const snapshots = await cutUnderLoad(stage);
  await stage.recovery.archive(primary.server);
  const finalGtids = textOf(await executed(primary.server));
  t.comment(`the ledger has ${ledger.size} transactions`);

  const proofOf = (n: number) => stage.prove(snapshots[n]!, n % 2 === 0 ? "Check" : "Start");
  const needingBinaryLog: Snapshot[] = [];
  let proof = Promise.allSettled([proofOf(0)]);
  for (const [n, snapshot] of snapshots.entries()) {
    const [proven] = await proof;
    if (n + 1 < COUNT) proof = Promise.allSettled([proofOf(n + 1)]);
    const role = snapshot.member === primary ? "the primary" : "a secondary";
    await t.test(safety(`snapshot ${n + 1}, of ${role}`), { timeout: LIMIT_MS }, async (t) => {
      if (proven.status === "rejected") throw proven.reason;
      const gtids = textOf(proven.value.gtidExecuted);
      const expected = { gtids, facts: ledger.factsAt(gtids) };
      t.ok(new GtidSet(gtids).contains(snapshot.acknowledged), "it has all earlier writes");
      const without = Promise.allSettled([recoverWithoutBinaryLog(stage, snapshot)]);
      const { recovered, replayed } = await restore(stage, snapshot).finally(() => without);
      t.strictSame(recovered, expected, "it recovers to the manifest's GTID set and its rows");
      t.strictSame(
        replayed,
        { gtids: finalGtids, facts: ledger.finalFacts },
        "and to the last rows",
      );
      const [other] = await without;
      if (other.status === "rejected") throw other.reason;
      if (isDeepStrictEqual(other.value, expected)) return;
      if (other.value.gtids !== gtids) needingBinaryLog.push(snapshot);
      t.comment(
        `without the binary log: ${other.value.gtids === gtids ? "other rows" : "other GTIDs"}`,
      );
    });
  }

  await t.test(safety("a recovery without the binary log is refused"), async (t) => {
    t.comment(`${needingBinaryLog.length} of ${COUNT} snapshots lack GTIDs without the binary log`);
    const [snapshot] = needingBinaryLog;
    if (!t.ok(snapshot, "some snapshot needs it")) return;
    await using volume = await stage.copy(snapshot!);
    await using pod = await stage.restorePod(snapshot!, volume);
    await pod.prepare();
    await pod.startServer("--skip-log-bin");
    await t.rejects(pod.finish(), { message: /differs from the backup's manifest: missing trans/ });
  });
});
