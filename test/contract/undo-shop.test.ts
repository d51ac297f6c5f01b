// A shop's mistakes are found in a real archive, and reverted. One undo runs as its Job does, from a
// backup and the archive. The others share a scratch server, which saves its starts.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import t, { type Test } from "tap";
import { ROOT_PASSWORD } from "../../fixtures/mysqld/mod.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { undoFilesOn, type UndoReport } from "../../src/api/backup/undo-report.ts";
import { findChanges } from "../../src/backup/archive/changes.ts";
import { runUndoJob } from "../../src/backup/undo/job.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { safety } from "../safety.ts";
import { findDifference } from "./application-sql/compare.ts";
import { executed, Recovery, ROOT, scratchOf } from "./recovery-stage.ts";
import {
  describeKeys,
  readCounter,
  readDatabase,
  UNDO_SCRATCH,
  UndoStage,
} from "./undo-apply/stage.ts";

const timeout = 1_500_000;
t.setTimeout(timeout);
const signal = AbortSignal.timeout(timeout);
const CHECK_OUTPUT = "200\t200\t2025-03-01 10:00:00\t400\t1400\t200\t200\n";

async function openShop(t: Test, port: number, isNative: boolean) {
  const stage = await UndoStage.start(t, port, { isNative });
  const { group: { like }, primary } = stage;
  const folder = mkdtempSync(`${tmpdir()}/undo-shop-`);
  t.teardown(() => rmSync(folder, { recursive: true }));
  const client =
    `[client]\nhost=${primary.host}\nport=${port}\nuser=root\npassword=${ROOT_PASSWORD}`;
  writeFileSync(`${folder}/client.cnf`, client);
  const runFile = (name: string): string => {
    const [program = "", ...args] = programCommand(findServerRoot(), "usr/bin/mysql");
    const input = readFileSync(`${import.meta.dirname}/undo-apply/${name}`);
    args.push(`--defaults-file=${folder}/client.cnf`, "-N");
    return String(execFileSync(program, args, { input, timeout }));
  };
  const recovery = Object.assign(new Recovery(folder, port + 1), { like });
  const { place } = recovery;
  await stage.clear();
  runFile("shop.sql");
  await recovery.archive(primary);
  const path = isNative ? await recovery.backUp(primary) : "";

  /** The GTIDs on the last line of `changes --match`. */
  async function find(match: string): Promise<string> {
    await recovery.archive(primary);
    const store = new FolderStore(place.backupsDirectory);
    const search = { ...place, store, keys: [], root: ROOT, match, since: "1h" };
    return (await findChanges(search, signal)).changes.at(-1)?.gtids ?? "";
  }

  async function undo(gtids: string, isConfirmed = true): Promise<UndoReport> {
    await stage.scratch.query("DROP USER IF EXISTS shop_owner");
    return await stage.undo(gtids, { confirm: async () => isConfirmed });
  }

  async function runJob(t: Test, gtids: string) {
    const { server } = await recovery.unpack(t, path, {}, UNDO_SCRATCH);
    let report: UndoReport | undefined;
    await runUndoJob({
      ...place,
      ...scratchOf(server),
      ...{ gtids, path, until: "", answerFile: "", unfitMembers: [] },
      undoMode: "Apply",
      skipConflicts: true,
      saveSkipped: true,
      volumeDirectory: `${folder}/volume`,
      members: [{ host: primary.host, port }],
      print: async (printed) => void (report = printed),
    }, signal);
    t.notMatch(JSON.stringify(report), /id = |Later Lane/, "the log has no key or value");
    const saved = readFileSync(undoFilesOn(`${folder}/volume`).skipped, "utf8");
    t.match(JSON.parse(saved), { key: "id = 7", current: { street: "Later Lane" } });
    return report;
  }
  return { primary, runFile, find, undo, runJob };
}

for (const isNative of [true, false]) {
  await t.test(describeKeys(isNative), { timeout }, async (t) => {
    const { find, primary, runFile, runJob, undo } = await openShop(
      t,
      isNative ? 18_640 : 18_650,
      isNative,
    );
    t.equal(runFile("shop-check.sql"), CHECK_OUTPUT);
    const original = await readDatabase(primary, "shop");
    const expectOriginal = async (t: Test) => {
      t.equal(runFile("shop-check.sql"), CHECK_OUTPUT);
      t.strictSame(
        findDifference("the original", original, await readDatabase(primary, "shop")),
        [],
      );
      t.equal(await readCounter(primary, "shop.invoices"), 201);
    };

    await t.test(safety("a DELETE with cascades, links and triggers"), { timeout }, async (t) => {
      await primary.query("DELETE FROM shop.orders");
      const report = await undo(await find("orders"));
      t.strictSame([report.outcome, report.warnings], ["Applied", []]);
      t.match(report.tables.toSorted((a, b) => a.table.localeCompare(b.table)), [
        { table: "shop.items", insert: 400, applied: 400 },
        { table: "shop.orders", insert: 200, applied: 200 },
        { table: "shop.payments", update: 200, applied: 200 },
      ]);
      await expectOriginal(t);
    });

    await t.test(safety("a DROP TABLE"), { timeout }, async (t) => {
      await primary.query("DROP TABLE shop.invoices");
      const gtids = await find("invoices");
      const before = await executed(primary);
      t.match(await undo(gtids, false), { outcome: "Planned", tables: [{ insert: 190 }] });
      t.equal(await executed(primary), before, "a dry run writes nothing");
      t.match(await undo(gtids), { outcome: "Applied" });
      await expectOriginal(t);
    });

    await t.test(safety("200 small transactions"), { timeout }, async (t) => {
      runFile("many-small.sql");
      const gtids = await find("addresses");
      if (isNative) {
        await primary.query("INSERT INTO shop.addresses VALUES (7, 'Later Lane')");
        t.match(await runJob(t, gtids), { outcome: "AppliedInPart", withholdsKeys: true });
      } else t.match(await undo(gtids), { outcome: "Applied" });
      const counts = await primary.query(`SELECT (SELECT COUNT(*) FROM shop.carts) carts,
        COUNT(*) addresses FROM shop.addresses WHERE street = CONCAT(id, ' High Street')`);
      t.same(counts, [{ carts: 20, addresses: isNative ? 199 : 200 }], "the routine cleanups stay");
    });
  });
}
