// Real servers for the tests of the data comparison: a group of three, and optionally its source.

import { keep } from "../../fixtures/mysqld/client.ts";
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import type { VerificationReport } from "../../src/api/cluster/verification.ts";
import { systemClock } from "../../src/base/clock.ts";
import { createLogger } from "../../src/base/log.ts";
import {
  createChannel,
  restartReceiver,
  SOURCE_CHANNEL,
} from "../../src/mysql/replication/channel.ts";
import type { Login } from "../../src/mysql/session.ts";
import type { Endpoint } from "../../src/mysql/shell/request.ts";
import { restartApplier } from "../../src/mysql/standby/channel.ts";
import { revealKeys } from "../../src/plugin/verify/keys.ts";
import { Findings } from "../../src/verify/findings.ts";
import { Server, type ServerAccess } from "../../src/verify/server.ts";
import { verifyData, type VerifyOptions } from "../../src/verify/verify.ts";
import { login, withSession } from "./mysql-session.ts";
import type { Stage } from "./mysqlsh-stage.ts";

export type Group = readonly [Mysqld, Mysqld, Mysqld];

export async function formGroup(stage: Stage): Promise<Group> {
  await stage.formCluster([4101, 4102, 4103]);
  return [stage.server(4101), stage.server(4102), stage.server(4103)];
}

export function accessTo({ host, port }: Endpoint, as: Login = login): ServerAccess {
  return { endpoint: { host, port }, login: () => Promise.resolve(as) };
}

/** Makes `primary` follow the source through the agents' channel. */
export function follow(primary: Mysqld, { host, port }: Endpoint, as = login): Promise<void> {
  return withSession(primary, async (session) => {
    await createChannel(session, { host, port, caFile: "", verifyIdentity: false }, SOURCE_CHANNEL);
    await restartApplier(session, undefined);
    await restartReceiver(session, as, undefined, SOURCE_CHANNEL);
  });
}

export async function run(server: Mysqld, ...statements: string[]): Promise<void> {
  (await server.hold(...statements))();
}

/** Runs statements that no binary log and no other server sees. */
export async function plant(server: Mysqld, ...statements: string[]): Promise<void> {
  const [row] = await server.query("SELECT @@super_read_only wasOn");
  await server.query("SET GLOBAL super_read_only = OFF");
  await run(server, "SET sql_log_bin = 0, sql_mode = 'ALLOW_INVALID_DATES'", ...statements);
  await server.query(`SET GLOBAL super_read_only = ${row?.wasOn}`);
}

export async function catchUp(followers: readonly Mysqld[], leader: Mysqld): Promise<void> {
  const [executed] = await leader.query("SELECT @@gtid_executed gtids");
  for (const follower of followers) {
    const wait = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${executed?.gtids}', 600) late`;
    if ((await follower.query(wait))[0]?.late !== 0) throw new Error("a server did not catch up");
  }
}

export async function switchTo(member: Mysqld): Promise<void> {
  await member.query("SELECT group_replication_set_as_primary(@@server_uuid)");
}

/** The members are named m-0, m-1 and so on. The report has the keys, as the plugin shows them. */
export async function verify(
  members: readonly Endpoint[],
  options: Partial<VerifyOptions> = {},
): Promise<VerificationReport> {
  const level = process.env["VERIFY_LOG"] ? "info" : "error";
  const log = createLogger({ level, format: "text", clock: systemClock, write: console.error });
  const findings = options.findings ?? new Findings(log);
  const servers = options.members ??
    new Map(members.map((member, ordinal) => [`m-${ordinal}`, accessTo(member)]));
  await verifyData({
    members: servers,
    loadPercent: 100,
    patienceMs: 120_000,
    clock: systemClock,
    signal: AbortSignal.timeout(1_800_000),
    log,
    findings,
    ...options,
  });
  const differences = await revealKeys(findings.report.differences, async (name, sql) => {
    const server = new Server(name, servers.get(name) as ServerAccess, systemClock);
    return String((await server.query(sql).finally(() => server.close()))[0]?.secret);
  });
  return { ...findings.report, differences };
}

export const linesOf = ({ differences }: VerificationReport): string[] =>
  differences.map(({ detail, object, server }) => `${server} ${object}: ${detail}`).sort();

/**
 * Runs `work` while each client repeats its statement on the server that `target` returns. A client
 * reconnects after any error. Also returns the number of statements that succeeded.
 */
export async function whileWriting<T>(
  target: (client: number) => Mysqld,
  clients: readonly ((round: number) => string)[],
  work: () => Promise<T>,
): Promise<{ result: T; writes: number; errors: number[] }> {
  let [isOver, writes] = [false, 0];
  const errors: number[] = [];
  const writing = clients.map(async (statement, client) => {
    for (let round = 0; !isOver;) {
      const { host, port } = target(client);
      const connection = await keep({ host, port, user: "root", password: "rootpw" });
      try {
        for (; !isOver; writes++) await connection.query(statement(round++));
      } catch (error) {
        errors.push(Number(Reflect.get(Object(error), "errno")));
        await systemClock.sleep(50, AbortSignal.timeout(60_000)); // a client's backoff
      }
      connection.end();
    }
  });
  try {
    return { result: await work(), writes, errors };
  } finally {
    isOver = true;
    await Promise.all(writing);
  }
}
