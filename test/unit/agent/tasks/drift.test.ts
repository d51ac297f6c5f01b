// The drift tasks and the confined MySQL Shell, on servers that answer from a table.

import t from "tap";
import { MemberRestrictedMysqlShell } from "../../../../src/agent/observe/confine.ts";
import { ErrantTransactionObserver } from "../../../../src/agent/tasks/drift/errant-transactions.ts";
import { MetadataDamageObserver } from "../../../../src/agent/tasks/drift/metadata.ts";
import { SchemaDriftDetector } from "../../../../src/agent/tasks/drift/schemas.ts";
import type { Task } from "../../../../src/agent/tasks/task.ts";
import { AgentMetrics } from "../../../../src/agent/publish/metrics.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { Secret } from "../../../../src/base/secret.ts";
import type { ViewMember } from "../../../../src/mysql/queries.ts";
import {
  type Row,
  type Session,
  type SessionOptions,
  SqlError,
} from "../../../../src/mysql/session.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import {
  addressOfOrdinal,
  cluster,
  data,
  GROUP,
  hostOf,
  identity,
  member,
  outside,
  row,
  up,
  uuidOf,
} from "../builders.ts";
import { findingsOf, pollTask } from "../poll-task.ts";

type Server = {
  version?: string;
  members?: readonly ViewMember[];
  /** Addresses in the metadata; null: it was dropped. */
  instances?: readonly string[] | null;
  isCloning?: boolean;
  /** Checksum of the columns of the table app.t. */
  columns?: number;
  ddl?: number;
  lags?: boolean;
  /** The peer's transactions that this server lacks, at each check. */
  lacks?: () => string;
  hasStalledCommit?: boolean;
  /** The tables of the schema app at which slices of the dictionary end. */
  bounds?: readonly string[];
  /** Each checksum query times out after this long. */
  hangsMs?: number;
};

const TWO = [row(0), row(1)];

function world(...servers: Server[]) {
  const clock = new FakeClock();
  const statements: string[] = [];
  const noted = {};
  const answer = (ordinal: number, sql: string, [set, within]: string[] = []): Row[] => {
    const { columns = 1, ddl = 0, instances = [], members = TWO, ...server } = servers[ordinal] ??
      {};
    if (sql.includes("FULLTEXT")) return [];
    const crc = sql.includes("COLUMNS") ? columns : 0;
    statements.push(sql);
    if (sql.includes("@@server_uuid")) {
      const own = { uuid: uuidOf(ordinal), version: server.version ?? "9.7.4" };
      return members.map((one) => ({ ...one, memberId: one.uuid, ...own }));
    }
    if (/metadata\.\w+/.test(sql) && instances === null) throw new SqlError("", { errno: 1049 });
    if (sql.includes("metadata.clusters")) return [{ name: "main", groupName: GROUP }];
    if (sql.includes("metadata.instances")) return instances?.map((address) => ({ address })) ?? [];
    if (sql.includes("gtid_purged")) {
      return [{
        executed: server.isCloning ? "" : `${GROUP}:1-9`,
        groupName: GROUP,
        userSchemas: 1,
      }];
    }
    if (sql.includes("handler commit")) return server.hasStalledCommit ? [{}] : [];
    if (sql.includes("gtid_owned")) return [{ unknown_gtids: server.lacks?.() }];
    if (sql.includes("GTID_SUBTRACT(?, ?)")) return [{ rest: set === within ? "" : set }];
    if (sql.includes("Com_")) return [{ Value: ddl }];
    if (sql.includes("WAIT_FOR")) return [{ late: server.lags ? 1 : 0 }];
    if (/ROW_NUMBER|OFFSET/.test(sql)) {
      return server.bounds?.map((name) => ({ db: "app", name })) ?? [];
    }
    if (sql.includes("SUM(crc)")) {
      if (server.bounds && !/TABLE_NAME (> \?(?! AND TABLE_NAME)|IN)/.test(sql)) return [];
      return [{ kind: "table", db: "app", name: "t", crc, digest: crc }];
    }
    return [];
  };
  const sessionOf = (ordinal: number) =>
    ({
      query: async (sql: string, values?: string[]) => {
        const rows = answer(ordinal, sql, values);
        const hangsMs = servers[ordinal]?.hangsMs;
        if (hangsMs === undefined || !sql.includes("SUM(crc)")) return rows;
        await new Promise<void>((resolve) => clock.setTimer(hangsMs, resolve));
        throw new SqlError("no answer", { timedOut: true });
      },
      close() {},
      [Symbol.dispose]() {},
    }) as Session;
  const parts = {
    clock,
    log,
    identity: identity(0),
    login: () => Promise.resolve({ user: "agent", password: new Secret("") }),
    open: ({ server }: SessionOptions) =>
      Promise.resolve(sessionOf(server.host === hostOf(0) ? 0 : 1)),
    local: {
      session: sessionOf(0),
      withSession: <T>(work: (session: Session) => Promise<T>) => work(sessionOf(0)),
      invalidateData() {},
      noteDrift: (drift: object) => Object.assign(noted, drift),
    },
  };
  /** The reasons of the task's findings after this many seconds. */
  const after = async (
    seconds: number,
    task: Task,
    local = up(member(0, { members: TWO })),
    facts = cluster(),
  ) => {
    for (let second = 0; second < seconds; second++) {
      pollTask(task, { local, cluster: facts }, clock);
      await clock.advance(1_000);
    }
    return findingsOf(task).map(({ reason }) => reason);
  };
  return { after, noted, parts, statements };
}

t.test("schemas are compared again after DDL, and a finding lasts until they match", async (t) => {
  const [own, peer]: [Server, Server] = [{}, {}];
  const { after, parts, statements } = world(own, peer);
  const task = new SchemaDriftDetector(parts);
  t.strictSame(await after(120, task), []);
  t.equal(statements.filter((sql) => sql.includes("SUM(crc)")).length, 2, "once on each member");
  Object.assign(own, { columns: 2, ddl: 1 });
  t.strictSame(await after(10, task), ["SchemasDiffer"], "soon after DDL");
  peer.lags = true;
  t.strictSame(await after(120, task), ["SchemasDiffer"], "lag neither ends it nor is a failure");
  peer.columns = 2;
  t.strictSame(await after(40, task), [], "repaired on the peer alone");
});

t.test("many tables are compared in slices, a minute after an election", async (t) => {
  const bounds = ["a", "b"];
  const { after, parts, statements } = world({ bounds }, { bounds, columns: 2 });
  const task = new SchemaDriftDetector(parts);
  const count = (text: string) => statements.filter((sql) => sql.includes(text)).length;
  await after(55, task);
  t.equal(count("SUM(crc)"), 0);
  t.strictSame(await after(20, task), ["SchemasDiffer"], "a difference in a late slice");
  t.equal(count("SUM(crc) digest"), 10, "five slices on each member");
  const listings = statements.filter((sql) => sql.includes("GROUP BY") && !sql.includes("IN (?"));
  t.equal(listings.length, 2, "only that slice's objects are listed");
});

t.test("a comparison that times out is reported as unknown, and followed by a long pause", async (t) => {
  const own: Server = { hangsMs: 20_000 };
  const { after, parts } = world(own, {});
  const task = new SchemaDriftDetector(parts);
  t.strictSame(await after(25, task), ["CheckTimedOut"]);
  t.match(task.findings[0]?.message, "unknown whether they differ");
  delete own.hangsMs;
  t.strictSame(await after(190, task), ["CheckTimedOut"], "ten times its duration");
  t.strictSame(await after(10, task), []);
});

t.test("a primary refutes SchemasDiffer only after comparing every member", async (t) => {
  const isEqual = async (peer: Server, members: number, schemasDiffer = true) => {
    const { after, parts } = world({}, peer);
    const task = new SchemaDriftDetector(parts);
    await after(20, task, undefined, cluster({ members, switchover: { schemasDiffer } }));
    return task.report.schemasEqual;
  };
  t.equal(await isEqual({}, 2), true);
  t.equal(await isEqual({}, 2, false), false, "without that warning the report says nothing");
  t.equal(await isEqual({}, 3), false, "a member is away");
  t.equal(await isEqual({ columns: 2 }, 2), false, "they differ");
  t.equal(await isEqual({ columns: 2, lags: true }, 2), false, "the comparison has not ended");
});

t.test("only transactions that the primary keeps lacking are errant", async (t) => {
  let number = 1;
  const primary: Server = { lacks: () => `${GROUP}:${number++}` };
  const { after, parts } = world(primary, {});
  const task = new ErrantTransactionObserver(parts);
  const secondary = up(member(1, { members: TWO }));
  t.strictSame(await after(120, task, secondary), [], "the secondary commits first each time");
  primary.lacks = () => `${GROUP}:${number}`;
  t.strictSame(await after(30, task, secondary), ["ErrantTransactions"]);
  t.strictSame(await after(1, task, up(outside(1))), [], "outside the group it is Diverged");
});

t.test("a promotion does not hide errant transactions", async (t) => {
  const own = `${uuidOf(1)}:1`;
  const { after, noted, parts } = world({ lacks: () => own }, {});
  const task = new ErrantTransactionObserver(parts);
  t.strictSame(await after(20, task, up(member(1, { members: TWO }))), ["ErrantTransactions"]);
  const members = [row(0, { role: "SECONDARY" }), row(1, { role: "PRIMARY" })];
  t.strictSame(await after(120, task, up(member(1, { members }))), ["ErrantTransactions"]);
  t.strictSame(noted, { errant: own }, "the plan lists them");
});

t.test("transactions whose commit hangs on the primary are not errant", async (t) => {
  const primary: Server = { lacks: () => `${GROUP}:154-179`, hasStalledCommit: true };
  const { after, parts } = world(primary, {});
  const task = new ErrantTransactionObserver(parts);
  const secondary = up(member(1, { members: TWO }));
  t.strictSame(await after(120, task, secondary), []);
  primary.hasStalledCommit = false;
  t.strictSame(
    await after(30, task, secondary),
    ["ErrantTransactions"],
    "unless they stay missing",
  );
});

t.test("members of different versions are compared by names only", async (t) => {
  const { after, parts } = world({}, { version: "8.4.2", columns: 2 });
  t.strictSame(await after(20, new SchemaDriftDetector(parts)), []);
});

t.test("missing metadata is confirmed on the server", async (t) => {
  const stale = up(outside(0), data({ metadata: undefined }));
  const reasons = (server: Server) => {
    const { after, parts } = world(server);
    return after(10, new MetadataDamageObserver(parts), stale);
  };
  t.strictSame(await reasons({ instances: null }), ["MetadataDamaged"]);
  t.strictSame(await reasons({}), [], "the loop's copy was old");
  t.strictSame(await reasons({ instances: null, isCloning: true }), [], "a clone is replacing it");
});

t.test("MySQL Shell runs only if it would stay inside the Cluster", async (t) => {
  const outcome = async (via: number, ...servers: Server[]) => {
    const shell = new MemberRestrictedMysqlShell({
      ...world(...servers).parts,
      exec: () => Promise.reject(new Error("started")),
      places: { file: "mysqlsh", optionFile: "", workDirectory: "", path: "" },
      seconds: new AgentMetrics(identity(0)).shellSeconds,
    });
    return await shell.run(
      { type: "status" },
      identity(0).endpointOf(via),
      new AbortController().signal,
    )
      .then((result) => result.ok || result.failure.message, (error: Error) => error.message);
  };
  const foreign = { instances: [addressOfOrdinal(0), "other:3306"] };
  t.equal(await outcome(1, { instances: [addressOfOrdinal(0)] }, {}), "started");
  t.match(await outcome(0, foreign), /not started: .* names other:3306/);
  t.match(
    await outcome(1, foreign, {}),
    /not started: .* on main-0\./,
    "the primary's copy is checked too",
  );
  const members = [...TWO, row(2, { host: "other" })];
  t.match(await outcome(0, { members }), /not started: the group contains other:3306/);
});
