// A Cluster copies a plain MySQL 8.4 that is under the write checker, follows it through faults, and
// replaces it. The checker also keeps trying to write to the standby, from before the copy on.
//
// MIGRATION_METHODS and MIGRATION_FAULTS are regular expressions that select copy methods and faults
// (default: all). The faults run after the clone. SOURCE_AWAY_SECONDS defaults to 300.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import t, { type Test } from "tap";
import { initialCopySchema } from "../../../src/api/backup/initial-copy.ts";
import { CHECKSUMS, EVERY_KIND, WHAT_IS_THERE } from "../../../fixtures/mysqld/every-kind.ts";
import { safety } from "../../safety.ts";
import { getClusterStatus } from "../backups.ts";
import { hasShortPause } from "../client-guarantees.ts";
import {
  condition,
  type Database,
  getCluster,
  isRight,
  manifest,
  primaryOf,
  sql,
  uids,
  waitUntilRight,
} from "../database.ts";
import { ROLLED, untilApplied } from "../day-two.ts";
import { killServer } from "../faults.ts";
import { healedByItself, rightAsBefore } from "../healing.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { operatorIs } from "../operator.ts";
import { startWriterOutside } from "../outside-writer.ts";
import {
  type CopyMethod,
  SOURCE_POD,
  SOURCE_USER,
  standbySpec,
  startPlainSource,
  withoutSource,
} from "../replica/plain-source.ts";
import {
  ACTIVE,
  COPY_TIMEOUT_MS,
  everyMemberHas,
  FOLLOWING,
  GTIDS_SQL,
  onEveryMember,
  REPLICA_TIMEOUT_MS,
  setFollowing,
  waitForCopy,
  waitForGtids,
  waitForReplica,
  waitForServiceAddress,
  waitForWrites,
} from "../replica/standby.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, type Writer } from "../writer.ts";

const METHODS = new RegExp(process.env["MIGRATION_METHODS"] ?? "");
const SELECTED_FAULTS = new RegExp(process.env["MIGRATION_FAULTS"] ?? "");
const AWAY_MS = Number(process.env["SOURCE_AWAY_SECONDS"] ?? 300) * 1000;
const MEMBERS = 3;
const HEAL_MS = 480_000;
const TIMEOUT_MS = 3_000_000;
const ALL_CHECKSUMS = `${CHECKSUMS}, shop.keyless, shop.legacy, app.written`;
/** An unlocked account that admits only local clients would hold the cut-over. */
const LOCK_DEFINER = "ALTER USER owner@localhost ACCOUNT LOCK";
const OBSTACLES = [
  "CREATE TABLE shop.keyless (n INT)",
  "INSERT INTO shop.keyless VALUES (1), (1)",
  "CREATE TABLE shop.legacy (id INT PRIMARY KEY) ENGINE = MyISAM",
  `REVOKE REPLICATION SLAVE ON *.* FROM ${SOURCE_USER}`,
];

type Endpoint = Database & { readonly address: string };
type Migration = { readonly source: Endpoint; readonly standby: Endpoint; readonly writer: Writer };

/** Each returns when the Cluster is healthy again. */
const FAULTS: Record<string, (t: Test, migration: Migration) => Promise<void>> = {
  "the primary is killed without the operator": async (_, migration) => {
    const { standby } = migration;
    await operatorIs(false);
    try {
      await killServer(standby, await primaryOf(standby));
      await rightAsBefore(standby, MEMBERS, { healed: healedByItself, limitMs: HEAL_MS });
      await waitForNewRows(migration);
    } finally {
      await operatorIs(true);
    }
  },
  "a rolling restart": async (_, { standby }) => {
    await untilApplied(standby, HEAL_MS, await ROLLED["kubectl rollout restart"](standby));
  },
  "a complete outage": async (_, { standby }) => {
    await Promise.all([...(await uids(standby)).keys()].map((pod) => killServer(standby, pod)));
    await rightAsBefore(standby, MEMBERS, { healed: waitUntilRight, limitMs: HEAL_MS });
  },
  "the source is away": (t, { source, standby }) =>
    withoutSource(source, async () => {
      await waitForReplica(standby, { role: "Standby", state: "SourceUnreachable" });
      await pause(AWAY_MS); // the duration of the fault
      t.equal(await isRight(standby, MEMBERS), true, "the standby is Ready without its source");
    }),
  "a scale-out": async (_, { standby }) => {
    await patchSpec(standby, { members: MEMBERS + 1 });
    await waitUntilRight(standby, MEMBERS + 1, HEAL_MS);
  },
};

t.setTimeout(2 * TIMEOUT_MS);

for (const method of (["Clone", "Dump"] as const).filter((name) => METHODS.test(name))) {
  t.test(`a migration by ${method} loses no row`, { timeout: TIMEOUT_MS }, async (t) => {
    const migration = await setUp(t, method);
    await removeObstacles(t, migration);
    await waitForCopy(migration.standby, MEMBERS);
    t.match(
      (await getClusterStatus(migration.standby)).initialCopy,
      { method },
      `copied by ${method}`,
    );
    await checkFollowing(t, migration, "after the copy");
    for (const [name, inject] of Object.entries(FAULTS)) {
      if (method !== "Clone" || !SELECTED_FAULTS.test(name)) continue;
      const start = Date.now();
      await inject(t, migration);
      await checkFollowing(t, migration, name);
      t.comment(
        `${name}: healthy and following after ${Math.round((Date.now() - start) / 1000)} s`,
      );
    }
    await cutOver(t, migration);
  });
}

async function setUp(t: Test, method: CopyMethod): Promise<Migration> {
  const namespace = await restrictedNamespace(t, `migration-${method.toLowerCase()}`);
  const source = await withAddress(await startPlainSource(namespace, method));
  for (const statement of [...EVERY_KIND, LOCK_DEFINER, ...OBSTACLES]) {
    await sql(source, SOURCE_POD, statement);
  }
  const database = { namespace, name: "main" };
  await apply(manifest(database, standbySpec(method, MEMBERS)));
  const standby = await withAddress(database);
  const members = Array.from({ length: MEMBERS }, (_, ordinal) => `main-${ordinal}`);
  const writer = await startWriterOutside(t, source, { clients: 2, number: 1, members, standby });
  return { source, standby, writer };
}

async function withAddress(database: Database): Promise<Endpoint> {
  return { ...database, address: await waitForServiceAddress(database) };
}

/** Runs the statements that the status proposes, as an administrator would. */
async function removeObstacles(t: Test, { source, standby }: Migration): Promise<void> {
  const waitForFailure = (isWanted: boolean): Promise<void> =>
    waitFor(isWanted ? "the obstacles" : "a second check", COPY_TIMEOUT_MS, async () => {
      const { message, reason } = condition(await getCluster(standby), "Ready") ?? {};
      return (reason === "RestoreFailed") === isWanted || `${reason}: ${message}`;
    });
  await waitForFailure(true);
  const { initialCopy } = await getClusterStatus(standby);
  const { copiedBytes, obstacles } = initialCopySchema.parse(initialCopy);
  const expected = [/REPLICATION SLAVE/, /MyISAM.*legacy/, /primary key.*keyless/, /definer.*gone/];
  t.match(obstacles, expected, "one check lists every obstacle");
  t.equal(copiedBytes, 0, "nothing is copied yet");
  for (const obstacle of obstacles) await sql(source, SOURCE_POD, obstacle.replace(/.*Run: /, ""));
  await kubectl(["-n", standby.namespace, "delete", "job", `${standby.name}-restore`]);
  await waitForFailure(false);
}

/** Waits until rows that the source accepts from now on are on every member. */
async function waitForNewRows({ source, standby, writer }: Migration): Promise<void> {
  await waitForWrites(writer, source.address, "accepted");
  const [gtids = ""] = await sql(source, SOURCE_POD, GTIDS_SQL);
  await waitForGtids(standby, gtids);
}

async function checkFollowing(t: Test, migration: Migration, when: string): Promise<void> {
  const { standby, writer } = migration;
  await waitForReplica(standby, FOLLOWING);
  await waitForNewRows(migration);
  await waitForWrites(writer, standby.address, "refused");
  const { byHost, direct } = await writer.report();
  const { accepted, refused } = byHost[standby.address] ?? {};
  const title = `${when}: the standby has refused ${refused} writes and accepted none`;
  t.strictSame({ accepted, direct }, { accepted: 0, direct: 0 }, safety(title));
}

async function cutOver(t: Test, migration: Migration): Promise<void> {
  const { source, standby, writer } = migration;
  await setFollowing(standby, false);
  await waitForReplica(standby, { enabled: false });
  await checkFollowing(t, migration, "while the source is writable");

  await writer.lap();
  await sql(source, SOURCE_POD, "SET GLOBAL super_read_only = ON");
  await waitForWrites(writer, standby.address, "accepted");
  hasShortPause(t, "the cut-over", await writer.lap());
  await waitForReplica(standby, ACTIVE);
  const report = await writer.stop();
  t.match(
    report,
    { hostChanges: 1, splits: 0 },
    safety("the source and the Cluster never both took writes"),
  );
  await everyRowIsEverywhere(t, standby, report);
  await compareWithSource(t, migration);
}

async function compareWithSource(t: Test, { source, standby }: Migration): Promise<void> {
  const [first = []] = await onEveryMember(standby, ALL_CHECKSUMS);
  const title = "the checksums are equal on all members";
  await everyMemberHas(t, standby, { query: ALL_CHECKSUMS, rows: first, title });
  const [last] = await sql(source, SOURCE_POD, "SELECT MAX(position) FROM app.written");
  const queries = {
    "checksums": CHECKSUMS,
    "objects and accounts": WHAT_IS_THERE,
    "rows from before the cut-over":
      `SELECT COUNT(*), SUM(CRC32(CONCAT(position, ' ', id))) FROM app.written WHERE position <= ${last}`,
  };
  for (const [what, query] of Object.entries(queries)) {
    const rows = await sql(source, SOURCE_POD, query);
    await everyMemberHas(t, standby, {
      query,
      rows,
      title: `all members have the source's ${what}`,
    });
  }
  await waitFor("the source's enabled event", REPLICA_TIMEOUT_MS, async () => {
    const query = "SELECT event_name FROM information_schema.events " +
      "WHERE status = 'ENABLED' AND @@event_scheduler = 'ON'";
    const running = (await sql(standby, await primaryOf(standby), query)).join();
    return running === "nightly" || `enabled events: ${running}`;
  });
}
