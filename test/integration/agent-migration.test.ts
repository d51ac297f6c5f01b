// Seeded migrations. A seed draws a source (migration/draw.ts), which the real check, copy and agent
// migrate under writes. Afterwards an independent comparison (migration/oracle.ts) must find source
// and Cluster equal, except for what the approved plan named. Refusing is no way to pass: every
// obstacle and every item of a plan must name something harmful that the seed drew.
//
//   MIGRATION_SEEDS=20   runs the seeds 1 to 20, instead of one harmful and one harmless seed
//   MIGRATION_SEED=7,12  runs only these. A seed fixes the source and its changes, but no timing
//   MIGRATION_JOBS=4     migrates this many at a time (default 2)

import t from "tap";
import { drawMigration } from "./migration/draw.ts";
import { migrate } from "./migration/migrate.ts";
import { World } from "./operator-world.ts";

const { MIGRATION_SEED = "2,5", MIGRATION_SEEDS } = process.env;
const seeds = MIGRATION_SEEDS === undefined || "MIGRATION_SEED" in process.env
  ? MIGRATION_SEED.split(",").map(Number)
  : Array.from({ length: Number(MIGRATION_SEEDS) }, (_, index) => index + 1);
const SEED_TIMEOUT_MS = 1_500_000;
const FIRST_PORT = 15_400;

t.setTimeout(SEED_TIMEOUT_MS * seeds.length);
const world = await World.start(t);
world.operator(t);
t.jobs = Number(process.env.MIGRATION_JOBS ?? 2);

for (const [index, seed] of seeds.entries()) {
  t.test(`seed ${seed}`, { timeout: SEED_TIMEOUT_MS }, async (t) => {
    const migration = drawMigration(seed);
    t.comment(JSON.stringify(migration));
    await migrate(t, world, migration, FIRST_PORT + 3 * (index % 30));
  });
}
