// A live group and a scratch server, which many undos share. The scratch server starts each undo
// empty, and replays the primary's own binary logs instead of an archive.

import { readFileSync } from "node:fs";
import { type Mysqld, startMysqld } from "../../../fixtures/mysqld/mod.ts";
import type { UndoReport } from "../../../src/api/backup/undo-report.ts";
import { BinlogScanner } from "../../../src/mysql/archive/file.ts";
import { findReplayObstacle } from "../../../src/mysql/archive/replay-obstacles.ts";
import { readContent } from "../application-sql/compare.ts";
import {
  catchUp,
  Client,
  type Group,
  type Owner,
  type Series,
  startGroup,
} from "../application-sql/stage.ts";
import { SCRATCH } from "../recovery-stage.ts";
import { type Overrides, type Place, runUndo } from "./run.ts";

export const UNDO_SCRATCH = {
  ...SCRATCH,
  "skip-log-bin": undefined,
  "log-bin": "binlog",
  log_replica_updates: "OFF",
};

export const describeKeys = (isNative: boolean): string =>
  `foreign keys in ${isNative ? "InnoDB" : "the SQL layer"}`;

export async function asRoot<T>(server: Mysqld, use: (client: Client) => Promise<T>): Promise<T> {
  const client = await Client.open(server, "root");
  return await use(client).finally(() => client.close());
}

/** The rows and the definitions of a database, without its counters. */
export function readDatabase(server: Mysqld, database: string): Promise<string[]> {
  const session = "DEFINER, CHARACTER_SET_CLIENT, COLLATION_CONNECTION";
  const objects = {
    TRIGGERS: [
      "TRIGGER_SCHEMA",
      `TRIGGER_NAME, EVENT_OBJECT_TABLE, EVENT_MANIPULATION, ACTION_TIMING, ACTION_ORDER,
       ACTION_STATEMENT, SQL_MODE, ${session}`,
    ],
    VIEWS: ["TABLE_SCHEMA", `TABLE_NAME, VIEW_DEFINITION, ${session}`],
    ROUTINES: ["ROUTINE_SCHEMA", `ROUTINE_NAME, ROUTINE_DEFINITION, SQL_MODE, ${session}`],
    EVENTS: ["EVENT_SCHEMA", `EVENT_NAME, EVENT_DEFINITION, STATUS, STARTS, ${session}`],
    SCHEMATA: ["SCHEMA_NAME", "DEFAULT_COLLATION_NAME"],
  };
  return asRoot(server, async (client) => {
    const lines = await readContent(client, database);
    for (const [view, [schema, columns]] of Object.entries(objects)) {
      const sql =
        `SELECT ${columns} FROM information_schema.${view} WHERE ${schema} = '${database}'`;
      lines.push(...(await client.query(sql)).map((row) => `${view} ${row}`));
    }
    return lines.sort();
  });
}

export async function readCounter(server: Mysqld, table: string): Promise<number> {
  const definition = await asRoot(server, (client) => client.query(`SHOW CREATE TABLE ${table}`));
  return Number(/ AUTO_INCREMENT=(\d+)/.exec(String(definition))?.[1] ?? 1);
}

async function dropDatabases(client: Client): Promise<void> {
  await client.query("SET foreign_key_checks = 0");
  for (const [name] of await client.query("SHOW DATABASES WHERE `Database` RLIKE '^(app|shop)'")) {
    await client.query(`DROP DATABASE ${name}`);
  }
}

type StageOptions = {
  readonly series?: Series;
  readonly size?: number;
  readonly isNative?: boolean;
  readonly mysqld?: Readonly<Record<string, string>>;
};

export class UndoStage {
  readonly group: Group;
  readonly scratch: Mysqld;
  primary: Mysqld;
  #baseGtids = "";

  private constructor(group: Group, scratch: Mysqld) {
    this.group = group;
    this.scratch = scratch;
    this.primary = group.members[0];
  }

  /** Uses the ports from `port` to `port + 6`. */
  static async start(t: Owner, port: number, given: StageOptions = {}): Promise<UndoStage> {
    const { isNative = true, series = "9.7", size = 1 } = given;
    const mysqld = { ...given.mysqld, ...!isNative && { innodb_native_foreign_keys: "OFF" } };
    const group = await startGroup(t, { port, series, size, mysqld });
    const options = { innodb_flush_method: "nosync", ...group.like.options, ...UNDO_SCRATCH };
    const scratch = await startMysqld({ ...group.like, port: port + 6, serverId: 1, options });
    t.teardown(() => scratch.destroy());
    return new UndoStage(group, scratch);
  }

  /** Drops the previous case's databases and binary logs. */
  async clear(): Promise<void> {
    await asRoot(this.primary, dropDatabases);
    this.#baseGtids = await this.executed();
    await this.catchUp();
    for (const member of this.group.members) {
      await asRoot(member, async (client) => {
        await client.query("FLUSH LOCAL BINARY LOGS");
        const [status] = await client.query("SHOW BINARY LOG STATUS");
        await client.query(`PURGE BINARY LOGS TO '${status?.[0]}'`);
      });
    }
  }

  async executed(): Promise<string> {
    return String(await asRoot(this.primary, (one) => one.query("SELECT @@global.gtid_executed")));
  }

  /** Runs statements on the primary, and returns their GTIDs. */
  write(...statements: string[]): Promise<string> {
    return asRoot(this.primary, async (client) => {
      await client.query("SET @before = @@global.gtid_executed");
      for (const sql of statements) await client.query(sql);
      return String(await client.query("SELECT GTID_SUBTRACT(@@global.gtid_executed, @before)"));
    });
  }

  async catchUp(): Promise<void> {
    for (const member of this.group.members.filter((one) => one !== this.primary)) {
      const error = await asRoot(member, (a) => asRoot(this.primary, (b) => catchUp(a, b)));
      if (error !== undefined) throw new Error(`a secondary stopped: ${error}`);
    }
  }

  /** Resets the scratch server. The logs include what earlier attempts have written. */
  async prepare(gtids: string): Promise<Place> {
    const { primary, scratch } = this;
    await asRoot(scratch, async (client) => {
      for (const [, , , id] of await client.query("XA RECOVER")) {
        await client.query(`XA ROLLBACK '${id}'`);
      }
      await dropDatabases(client);
      await client.query("RESET BINARY LOGS AND GTIDS");
      await client.query(`SET GLOBAL gtid_purged = '${this.#baseGtids}'`);
    });
    const logs = await asRoot(primary, async (client) => {
      await client.query("FLUSH LOCAL BINARY LOGS");
      return await client.query("SHOW BINARY LOGS");
    });
    return {
      gtids,
      livePort: primary.port,
      scratchPort: scratch.port,
      dataDirectory: `${scratch.directory}/data`,
      logs: logs.slice(0, -1).map(([name]) => `${primary.directory}/data/${name}`),
    };
  }

  /** @throws if the undo has written a transaction that the archive would record as a gap */
  async undo(gtids: string, overrides: Overrides = {}): Promise<UndoReport> {
    const place = await this.prepare(gtids);
    const [status] = await asRoot(this.primary, (one) => one.query("SHOW BINARY LOG STATUS"));
    const log = `${this.primary.directory}/data/${status?.[0]}`;
    const report = await runUndo(place, overrides);
    new BinlogScanner((transaction) => {
      const obstacle = findReplayObstacle(transaction);
      if (obstacle) throw new Error(`a gap (${obstacle}): ${transaction.statement?.text}`);
    }).push(readFileSync(log));
    return report;
  }
}
