// The kinds of careless clients. Each repeats one step, and mostly waits, so it needs little CPU.

import type { ResultSetHeader } from "mysql2/promise";
import { ACCESS_LEVELS } from "../../../src/api/application/privileges.ts";
import { generateRounds, LOAD } from "../../contract/application-sql/generator.ts";
import type { Chance } from "../../model/random.ts";
import type { Link } from "./link.ts";
import { type WriteRecord, XID_PREFIX } from "./record.ts";

export type Role = "primary" | "secondary";

/** The clients must keep sending UTF-8 after the generator's SET NAMES. */
export const LOGIN = {
  user: "careless",
  password: "only-for-careless-clients",
  hasFixedEncoding: true,
};

/** For root. The account gets only privileges that a User can ask for. */
export const SETUP: readonly string[] = [
  `CREATE USER IF NOT EXISTS ${LOGIN.user} IDENTIFIED BY '${LOGIN.password}'`,
  `GRANT ${ACCESS_LEVELS.Owner.join(", ")} ON \`careless%\`.* TO ${LOGIN.user}`,
  `GRANT XA_RECOVER_ADMIN ON *.* TO ${LOGIN.user}`,
  "CREATE DATABASE careless",
  ...["events", "orders", "items", "carts", "coupons", "stock"].map((table) =>
    `CREATE TABLE careless.${table} (id BIGINT PRIMARY KEY, n INT NOT NULL DEFAULT 0)`
  ),
  ...["items", "carts", "coupons", "stock"].map((table) =>
    `INSERT INTO careless.${table} (id) VALUES (1)`
  ),
  // The members get their single applier worker for this key, before the generated SQL needs it.
  `CREATE TABLE careless.tree (id INT PRIMARY KEY, up INT,
    FOREIGN KEY (up) REFERENCES careless.tree (id) ON DELETE CASCADE)`,
];

export const IDLE_READ = ["BEGIN", "SELECT * FROM careless.items"];
export const REBUILD = "ALTER TABLE careless.items FORCE";

export type Step = {
  readonly link: Link;
  readonly chance: Chance;
  readonly record: WriteRecord;
  /** Waits for a random number of seconds in this range. */
  readonly pause: (from: number, to: number) => Promise<void>;
  /** Pauses, and then waits until the Cluster takes a write. So no client helps it to recover. */
  readonly hold: (from: number, to: number) => Promise<void>;
  /** Counts a success. */
  readonly done: () => void;
};
export type Kind = { readonly role: Role; readonly run: (step: Step) => Promise<void> };

/** @throws if the member has changed its role */
export async function requireRole(link: Link, role: Role): Promise<void> {
  const [row] = await link.query("SELECT IF(@@read_only, 'secondary', 'primary') role");
  if (row?.role !== role) throw new Error(`not a ${role}`);
}

/** The pause lets the appliers catch up, and lets a planned switchover start. */
const holding = (role: Role, begin: readonly string[], end: string): Kind => ({
  role,
  async run({ done, hold, link, pause }) {
    await link.run(...begin);
    // No agent ends a lock that was taken on a writable primary, so holding it would never end.
    await requireRole(link, role);
    await hold(0.5, 3);
    await link.run(end);
    done();
    await pause(4, 9);
  },
});

export const KINDS = {
  "application SQL": { role: "primary", run: runApplication },
  "idle transactions on the primary": holding(
    "primary",
    ["BEGIN", "UPDATE careless.carts SET n = n + 1"],
    "COMMIT",
  ),
  "idle transactions on a secondary": holding("secondary", IDLE_READ, "COMMIT"),
  "table locks on the primary": holding(
    "primary",
    ["LOCK TABLES careless.stock WRITE", "UPDATE careless.stock SET n = n + 1"],
    "UNLOCK TABLES",
  ),
  "table locks on a secondary": holding(
    "secondary",
    ["LOCK TABLES careless.events READ"],
    "UNLOCK TABLES",
  ),
  "long reads": {
    role: "secondary",
    async run({ chance, done, link, pause }) {
      await link.run(`SELECT n, SLEEP(${2 + chance.below(5)}) FROM careless.items`);
      done();
      await pause(3, 6);
    },
  },
  "prepared XA transactions": { role: "primary", run: runTwoPhaseCommit },
  "DDL": {
    role: "primary",
    async run({ chance, done, link, pause }) {
      const change = `ALTER TABLE careless.items ALTER n SET DEFAULT ${chance.below(100)}`;
      await link.run(chance.is(0.3) ? REBUILD : change);
      done();
      await pause(5, 10);
    },
  },
  "bursts": { role: "primary", run: runBurst },
  "failed statements in transactions": { role: "primary", run: runFailedStatement },
} satisfies Record<string, Kind>;

export type KindName = keyof typeof KINDS;

/** The single rows after a burst show the other clients that the Cluster takes writes. */
async function runBurst({ chance, done, link, pause, record }: Step): Promise<void> {
  const insert = async (): Promise<void> => {
    const [id, sentAt] = [record.nextId(), Date.now()];
    await link.run(`INSERT INTO careless.events (id) VALUES (${id})`);
    record.events.add(id);
    record.writableAt = sentAt;
  };
  for (let left = 20 + chance.below(40); left > 0; left--) await insert();
  done();
  for (let left = 12; left > 0; left--) {
    await pause(0.5, 1);
    await insert();
  }
}

/** A duplicate key, a missing table and a denied access, with their error numbers. */
const FAILING_STATEMENTS = [
  ["INSERT INTO careless.coupons (id) VALUES (1)", 1062],
  ["SELECT * FROM careless.missing", 1146],
  ["SELECT * FROM mysql.user", 1142],
] as const;

/** The client ignores the error, and idles in its open transaction. */
async function runFailedStatement({ chance, done, hold, link, pause }: Step): Promise<void> {
  const [sql, errno] = FAILING_STATEMENTS[chance.below(FAILING_STATEMENTS.length)]!;
  await link.run("BEGIN");
  const error = await link.query(sql).then(() => new Error(`no error: ${sql}`), (error) => error);
  if (error.errno !== errno) throw error;
  if (chance.is(0.5)) await link.run("UPDATE careless.coupons SET n = n + 1");
  await hold(2, 6);
  await link.run(chance.is(0.5) ? "COMMIT" : "ROLLBACK");
  done();
  await pause(1, 3);
}

/** A transaction is prepared nearly all the time, so every fault, clone and backup meets one. */
async function runTwoPhaseCommit({ chance, done, hold, link, record }: Step): Promise<void> {
  await record.resolvePrepared(link, (xid) => xid.startsWith(XID_PREFIX));
  const id = record.nextId();
  const xid = `'${XID_PREFIX}${id}'`;
  const insert = `INSERT INTO careless.orders (id) VALUES (${id})`;
  await link.run(`XA START ${xid}`, insert, `XA END ${xid}`, `XA PREPARE ${xid}`);
  if (chance.is(0.8)) record.orders.add(id);
  await hold(1, 5);
  await link.run(`XA ${record.orders.has(id) ? "COMMIT" : "ROLLBACK"} ${xid}`);
  done();
}

/** Each run of the generator replaces one of this many databases. */
const DATABASES = 6;
/** The errors of a server that is no longer a working primary. */
const NOT_WRITABLE = [1290, 3100, 3101, 4094];
const [IN_TRANSACTION, AUTOCOMMIT] = [1, 2];

/** Runs one seed of the generator. It changes the session, so the next seed gets a new one. */
async function runApplication({ chance, done, link, pause, record }: Step): Promise<void> {
  await record.resolvePrepared(link, (xid) => !xid.startsWith(XID_PREFIX));
  const seed = chance.below(1_000_000);
  const database = `careless${seed % DATABASES}`;
  await link.run(
    `DROP DATABASE IF EXISTS ${database}`,
    `CREATE DATABASE ${database} COLLATE utf8mb4_0900_ai_ci`,
    `USE ${database}`,
    `CREATE VIEW seed AS SELECT ${seed} seed`,
  );
  for (const { form, sql } of generateRounds(seed).flat()) {
    await link.query(sql).then(() => form === "setup" || done(), (error) => {
      // Many statements fail on purpose.
      if (error.sqlState === undefined || NOT_WRITABLE.includes(error.errno)) throw error;
    });
    const { serverStatus } = await link.query<ResultSetHeader>("DO 0");
    if ((serverStatus & (IN_TRANSACTION | AUTOCOMMIT)) !== AUTOCOMMIT) continue;
    if (form !== LOAD) await pause(0.3, 0.9);
  }
  link.close();
}
