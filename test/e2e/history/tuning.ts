// Changes of settings, memory and volumes that need no restart. Like those of daily-use.ts, these
// operations leave the generator's model as it is.

import { quantityValue } from "../../../src/api/quantity.ts";
import { getClusterStatus } from "../backups.ts";
import { type Database, primaryOf, sql } from "../database.ts";
import { everyPod, untilApplied } from "../day-two.ts";
import { patchSpec } from "../kubectl.ts";
import { waitFor } from "../wait.ts";
import { type History, STEP_TIMEOUT_MS } from "./history.ts";
import type { Operation } from "./operations.ts";

const GIB = 2 ** 30;

export const TUNING = {
  "dynamic variable": {
    weight: () => 2,
    seconds: 15,
    run: ({ database }, chance) => {
      const seconds = 1000 + chance.below(1000);
      const spec = { mysqld: { interactive_timeout: seconds } };
      return change(database, spec, ["@@global.interactive_timeout", seconds]);
    },
  },
  "slow query log": {
    weight: () => 1,
    seconds: 5,
    run: ({ database }) => {
      const spec = { logs: { slowQueries: { thresholdSeconds: 0 } } };
      return change(database, spec, ["@@slow_query_log", 1]);
    },
  },
  "memory resize": {
    weight: () => 2,
    seconds: 15,
    run: ({ database }) => {
      const spec = { resources: { server: { requests: { memory: "2Gi" } } } };
      return change(database, spec, ["@@innodb_buffer_pool_size >> 20", 384]);
    },
  },
  "volumes grow by themselves": { weight: () => 1, seconds: 30, run: growVolumes },
} satisfies Record<string, Operation>;

/** The size of the data volumes in GiB. */
export async function volumeGibibytes(database: Database): Promise<number> {
  return (quantityValue((await getClusterStatus(database)).volumeSize ?? "1Gi") ?? 0) / GIB;
}

/** Changes the spec, and waits until the expression has the value on every member. */
async function change(
  database: Database,
  spec: object,
  [expression, value]: readonly [string, number],
): Promise<void> {
  await patchSpec(database, spec);
  const read = async (pod: string) => Number((await sql(database, pod, `SELECT ${expression}`))[0]);
  await untilApplied(database, STEP_TIMEOUT_MS, everyPod(database, read, value));
}

/** The volumes stay larger than the spec says, which later members and restores must cope with. */
async function growVolumes({ database }: History): Promise<void> {
  await patchSpec(database, { volumeAutoExpansion: { maxSize: "2Gi" } });
  const primary = await primaryOf(database);
  await sql(database, primary, "CREATE TABLE other.filler (id SERIAL, b LONGBLOB)");
  await waitFor("larger volumes", STEP_TIMEOUT_MS, async () => {
    await sql(database, primary, "INSERT INTO other.filler (b) VALUES (REPEAT('x', 4 << 20))");
    return await volumeGibibytes(database) === 2 || "they have their first size";
  });
  await sql(database, primary, "DROP TABLE other.filler");
  await patchSpec(database, { volumeAutoExpansion: null });
  await untilApplied(database, STEP_TIMEOUT_MS);
}
