import t from "tap";
import {
  CHOICES,
  drawMigration,
  expectedDifferences,
  expectedObstacles,
  expectedWriters,
  mentions,
  type Migration,
} from "../../integration/migration/draw.ts";
import { COLUMNS, TRAITS } from "../../integration/migration/traits.ts";

const migrations = Array.from({ length: 20 }, (_, index) => drawMigration(index + 1));
const harmsOf = (migration: Migration) =>
  [expectedObstacles, expectedDifferences, expectedWriters].flatMap((list) => list(migration));
const missing = (all: object, drawn: readonly string[]) =>
  Object.keys(all).filter((name) => !drawn.includes(name));

t.test("a seed always draws the same migration", async (t) => {
  t.strictSame(drawMigration(7), migrations[6]);
  t.notSame(drawMigration(8), migrations[6]);
});

t.test("the first 20 seeds draw every choice, trait and column type by each method", async (t) => {
  for (const method of ["Clone", "Dump"]) {
    const own = migrations.filter((one) => one.method === method);
    for (const [name, options] of Object.entries(CHOICES)) {
      const drawn = own.map((one) => one[name as keyof typeof CHOICES]);
      t.strictSame(missing(options, drawn), [], `${method}: ${name}`);
    }
    t.strictSame(missing(TRAITS, own.flatMap(({ traits }) => traits)), [], `${method}: traits`);
    const columns = own.flatMap(({ tables }) => tables.flatMap(({ columns }) => columns));
    t.strictSame(missing(COLUMNS, columns), [], `${method}: columns`);
  }
});

t.test("they draw the combinations in which a difference is easy to miss", async (t) => {
  const has = (title: string, fits: (one: Migration) => boolean) =>
    t.ok(migrations.some(fits), title);
  for (const zone of ["Asia/Tokyo", "Europe/London", "Australia/Adelaide"]) {
    has(
      `the system's zone ${zone} is in use`,
      (one) => one.systemZone === zone && one.timeZone === "SYSTEM",
    );
  }
  for (const overrider of ["SUPER", "role"]) {
    has(
      `${overrider} overrides read_only`,
      (one) => one.overrider === overrider && one.lock !== "super_read_only",
    );
  }
  has("a heartbeat alone", (one) => one.lock === "managed" && harmsOf(one).length === 0);
  has("a dormant event before the copy", (one) => expectedObstacles(one).includes("sweep"));
  has("a dormant event after the copy", (one) => expectedDifferences(one).includes("shop.tick"));
  has(
    "a late schema difference",
    ({ late }) => late.some((name) => TRAITS[name].differs?.startsWith("shop.")),
  );
});

t.test("every fifth seed draws nothing harmful", async (t) => {
  const harmless = migrations.filter((one) => harmsOf(one).length === 0);
  t.strictSame(harmless.map(({ seed }) => seed), [5, 10, 15, 20]);
});

t.test("a name counts only as a whole word", async (t) => {
  t.ok(mentions("table shop.doomed exists only here", "shop.doomed"));
  t.notOk(mentions("table shop.prices_old differs", "shop.prices"));
  t.notOk(mentions("system_time_zone is 'JST'", "time_zone"));
});
