// The source of a seeded migration: a real server with what the seed drew, and its clients.

import { setTimeout as pause } from "node:timers/promises";
import type { Test } from "tap";
import { keep, type KeptConnection, type Row } from "../../../fixtures/mysqld/client.ts";
import { startMysqld } from "../../../fixtures/mysqld/mod.ts";
import { MOVER } from "../../contract/copy-stage.ts";
import { type Migration, NAMED_ZONE, traitsOf } from "./draw.ts";
import type { Address } from "./oracle.ts";
import { BASE, COLUMNS, OVERRIDERS, PASSWORD } from "./traits.ts";

export const SOURCE_ID = 7;
const CONNECT_TIMEOUT_MS = 60_000;
const ER_READ_ONLY = 1290;

const open = (address: Address) => keep({ ...address, connectTimeoutMs: CONNECT_TIMEOUT_MS });

/** Runs the statements in a new session, which has the server's current settings. */
export async function run(address: Address, statements: readonly string[]): Promise<Row[]> {
  const connection = await open(address);
  let rows: Row[] = [];
  try {
    for (const sql of ["SET autocommit = 1", ...statements]) {
      rows = await connection.query(sql).catch((cause) => {
        throw new Error(`${sql}: ${cause.message}`, { cause });
      });
    }
    return rows;
  } finally {
    connection.end();
  }
}

/** Returns the login of the source's administrator. */
export async function startSource(t: Test, migration: Migration, port: number): Promise<Address> {
  const { lock, method, overrider, scheduler, systemZone, timeZone, traits } = migration;
  const server = await startMysqld({ port, serverId: SOURCE_ID, env: { TZ: systemZone } });
  t.teardown(() => server.destroy());
  const user = lock === "managed" ? "rdsadmin" : "root";
  const admin = { host: server.host, port, user, password: PASSWORD };
  const hasRoot = user === "root";
  (await server.hold(
    `${hasRoot ? "ALTER" : "CREATE"} USER ${user} IDENTIFIED BY '${PASSWORD}'`,
    `GRANT ALL ON *.* TO ${user} WITH GRANT OPTION`,
    "DROP USER mysqlagent, root@localhost",
  ))();
  await run(admin, [
    ...hasRoot ? [] : ["DROP USER root"],
    `CREATE USER mover IDENTIFIED BY '${MOVER.password.reveal().replaceAll("'", "''")}'`,
    "GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT, SHOW VIEW, TRIGGER, EVENT, LOCK TABLES ON *.* TO mover",
    ...method === "Clone"
      ? ["INSTALL PLUGIN clone SONAME 'mysql_clone.so'", "GRANT BACKUP_ADMIN ON *.* TO mover"]
      : [],
    ...timeZone === NAMED_ZONE ? loadNamedZone() : [],
    `SET GLOBAL time_zone = '${timeZone}', event_scheduler = ${scheduler === "off" ? "OFF" : "ON"}`,
    ...BASE,
    ...overrider === "none" ? [] : [...OVERRIDERS[overrider], "GRANT ALL ON shop.* TO batch"],
    ...fillTables(migration),
  ]);
  for (const { before } of traitsOf(traits)) if (before) await run(admin, before);
  return admin;
}

/** What mysql_tzinfo_to_sql would load for the years that the test uses. */
function loadNamedZone(): string[] {
  const sunday = (year: number, month: number, first: number, hour: number) =>
    Date.UTC(
      year,
      month,
      first + (7 - new Date(Date.UTC(year, month, first)).getUTCDay()) % 7,
      hour,
    ) / 1000;
  const transitions = Array.from({ length: 18 }, (_, n) => 2020 + n)
    .map((year) => `(1, ${sunday(year, 2, 8, 7)}, 1), (1, ${sunday(year, 10, 1, 6)}, 0)`);
  return [
    "INSERT INTO mysql.time_zone VALUES (1, 'N')",
    `INSERT INTO mysql.time_zone_name VALUES ('${NAMED_ZONE}', 1)`,
    "INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, -18000, 0, 'EST'), (1, 1, -14400, 1, 'EDT')",
    `INSERT INTO mysql.time_zone_transition VALUES ${transitions}`,
  ];
}

function fillTables({ seed, tables }: Migration): string[] {
  return tables.flatMap(({ columns, rows }, n) => [
    `CREATE TABLE shop.data${n} (id INT PRIMARY KEY, ${columns.map((type, i) => `c${i} ${type}`)})`,
    `INSERT INTO shop.data${n}
      WITH RECURSIVE ids (id) AS (SELECT 0 UNION ALL SELECT id + 1 FROM ids WHERE id < ${rows})
      SELECT id, ${columns.map((type, i) => `IF(id % 7 = ${i}, NULL, ${COLUMNS[type]})`)}
        FROM (SELECT id, CRC32(CONCAT(${seed}, '/', id)) / 4294967296e0 r FROM ids) numbers`,
  ]);
}

/** A client that repeats a write until it is stopped. Only read_only may refuse the write. */
export class Writer {
  /** The numbers of the writes that the server acknowledged. */
  readonly acknowledged: number[] = [];
  readonly #loop: Promise<void>;
  #isStopped = false;

  constructor(t: Test, address: Address, everyMs: number, statement: (n: number) => string) {
    this.#loop = open(address).then((connection) =>
      this.#write(connection, everyMs, statement).finally(() => connection.end())
    );
    this.#loop.catch(() => {}); // `stop` reports the failure
    t.teardown(() => this.stop().catch(() => {}));
  }

  /** The client writes once more before it ends. */
  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#loop;
  }

  async #write(connection: KeptConnection, everyMs: number, statement: (n: number) => string) {
    await connection.query("SET autocommit = 1");
    for (let n = 1, isLast = false; !isLast; n++) {
      await pause(everyMs);
      isLast = this.#isStopped;
      await connection.query(statement(n)).then(() => this.acknowledged.push(n), (error) => {
        if (error.errno !== ER_READ_ONLY) throw error;
      });
    }
  }
}
