// Which archived logs are pruned, over random histories: none that a stored backup needs, and never
// the last closed one, from which archiving continues.

import process from "node:process";
import t from "tap";
import { findUnneededArchivedLogs } from "../../../../src/backup/archive/prune.ts";
import { Chance } from "../../../model/random.ts";

/**
 * A log's range of transactions, counted from 1. A server's or backup's set is all transactions up
 * to a number.
 */
type Log = { name: string; from: number; to: number; isClosed: boolean; isContained: boolean };

function aHistory(chance: Chance): { logs: Log[]; backups: number[] } {
  const logs: Log[] = [];
  let at = 0;
  for (let index = 0; index < 1 + chance.below(12); index++) {
    // A new primary starts before the archive's end; an old one may have crashed with its log open.
    const from = Math.max(0, at - chance.below(10));
    at += chance.below(20);
    logs.push({ name: `${index}`, from, to: at, isClosed: chance.is(0.7), isContained: false });
  }
  const backups = Array.from({ length: 1 + chance.below(3) }, () => chance.below(at + 5));
  for (const log of logs) log.isContained = log.isClosed && backups.every((has) => has >= log.to);
  return { logs, backups };
}

t.test("pruning keeps every log that a stored backup needs", async (t) => {
  const seed = Number(process.env["SEED"] ?? 1);
  const chance = new Chance(seed);
  let removed = 0;
  let wrong: object | undefined;
  for (let run = 0; run < 2_000; run++) {
    const { backups, logs } = aHistory(chance);
    const gone = findUnneededArchivedLogs(logs);
    removed += gone.length;
    const stays = (log: Log | undefined) => log === undefined || !gone.includes(log);
    const oldest = Math.min(...backups);
    const isRight = stays(logs.findLast(({ isClosed }) => isClosed)) &&
      logs.every((log) => stays(log) || log.to <= oldest);
    wrong ??= isRight ? undefined : { seed, run, logs, backups, gone };
  }
  t.equal(wrong, undefined);
  t.ok(removed > 1_000, `${removed} logs were removed`);
});
