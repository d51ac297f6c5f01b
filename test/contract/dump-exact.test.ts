// Random databases keep every value through a Backup and Restore, an export and import, and a load
// with the plain client, except in the columns that the dump names.
//
// DUMP_SEEDS (8) is the number of seeds, and DUMP_FIRST_SEED (1) the first.

import process from "node:process";
import { inspect, isDeepStrictEqual } from "node:util";
import t from "tap";
import { Chance } from "../model/random.ts";
import { safety } from "../safety.ts";
import { readContents } from "./dump-contents.ts";
import { drawDatabase, ZONES } from "./dump-random.ts";
import { openDumpStage } from "./dump-stage.ts";

const FIRST = Number(process.env["DUMP_FIRST_SEED"] ?? 1);
const SEEDS = Number(process.env["DUMP_SEEDS"] ?? 8);
/** A zone whose clocks go back at 2024-10-27 01:00 UTC. */
const SUMMER_ZONE = `USE mysql; INSERT INTO time_zone VALUES (9000, 'N');
  INSERT INTO time_zone_name VALUES ('Test/Summer', 9000);
  INSERT INTO time_zone_transition_type VALUES (9000, 0, 3600, 0, 'W'), (9000, 1, 7200, 1, 'S');
  INSERT INTO time_zone_transition VALUES (9000, 1000000000, 1), (9000, 1729990800, 0);`;

t.setTimeout(0);
t.test(safety("a dump keeps every value, or names its column"), {
  timeout: 120_000 + SEEDS * 30_000,
}, async (t) => {
  const { backUp, exportText, importText, mysql, primary, restore } = await openDumpStage(
    t,
    13_960,
    1,
  );
  await mysql(SUMMER_ZONE);
  const characterSets =
    (await mysql("SELECT CHARACTER_SET_NAME FROM information_schema.CHARACTER_SETS ORDER BY 1"))
      .split("\n");
  const totals = { columns: 0, named: 0 };

  async function findDifferences(seed: number): Promise<string[]> {
    const chance = new Chance(seed);
    const changeServer =
      () => `SET GLOBAL time_zone = '${chance.of(ZONES)}', sql_mode = '${
        chance.of(["", "ANSI", "TRADITIONAL", "NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH"])
      }';
       DROP DATABASE IF EXISTS shop;`;
    await mysql(changeServer());
    await mysql(drawDatabase(chance, characterSets), "--commands");
    const expected = await readContents(primary, "shop");
    const { warnings = [] } = await backUp();
    const flags = { "allow-inexact": warnings.length > 0 };
    const { report, text } = await exportText(flags);
    totals.columns += Object.keys(expected).length;
    totals.named += warnings.length;
    const differences = warnings.filter((warning) => !report.includes(warning));
    const loads = { restore, import: () => importText(text, flags), client: () => mysql(text) };
    for (const [way, load] of Object.entries(loads)) {
      await mysql(changeServer());
      await load().catch((error) => Promise.reject(new Error(`${way}: ${error}`)));
      const actual = await readContents(primary, "shop");
      for (const name of Object.keys(expected)) {
        const isNamed = warnings.some((warning) => warning.includes(`values of ${name},`));
        // Naming a column that arrives intact would be a cheap way to pass.
        if (isDeepStrictEqual(actual[name], expected[name]) !== isNamed) continue;
        const [was, is] = [expected, actual].map((all) => all[name] as unknown[] ?? []);
        const at = was!.findIndex((row, at) => !isDeepStrictEqual(row, is![at]));
        differences.push(
          `${way}: ${name}: ${isNamed ? warnings : inspect([was![at], is![at]], { depth: 4 })}`,
        );
      }
      if (differences.length > 0) break;
    }
    return differences;
  }

  for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
    t.strictSame(await findDifferences(seed).catch((error) => [String(error)]), [], `seed ${seed}`);
  }
  t.comment(`the dumps named ${totals.named} of ${totals.columns} columns`);
});
