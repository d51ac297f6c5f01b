// Copies a source into the temporary mysqld with CLONE, and removes what ties the copy to that
// source: its group, its replication channels, and its administrative accounts and passwords.

import { appendFile, writeFile } from "node:fs/promises";
import { AGENT_USER } from "../api/names.ts";
import { TerminalError } from "../base/errors.ts";
import { quoteAccount } from "../mysql/accounts/accounts.ts";
import { type Session, sqlErrno } from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import { openClonedServer, runClone } from "../backup/create/clone.ts";
import { removeGroupReplicationState } from "../backup/scratch-server.ts";
import { pathsInDataDirectory } from "../backup/server-files.ts";
import { listInnodbFiles } from "../mysql/pages/files.ts";
import { lockAccountsWithoutPlugin } from "./accounts.ts";
import { type CopyContext, withCopySession } from "./context.ts";
import { accountOf, ACCOUNTS_SQL, firstColumnOf } from "./facts.ts";
import { isApplicationAccount, isBuiltInAccount } from "../api/cluster/source-scope.ts";

/** The temporary mysqld runs these when it restarts on the copy, so that the Job can log in. */
const LOGIN_STATEMENTS = [
  "DROP USER IF EXISTS 'root'@'127.0.0.1'",
  "ALTER USER 'root'@'%' REQUIRE NONE",
];
/**
 * CLONE's errors for another version, system, platform, character set, setting or plugin. It raises
 * them before it changes the recipient.
 */
const INCOMPATIBLE_ERRORS = [3864, 3866, 3867, 3868, 3869, 3870];
const CHANNELS_SQL = "SELECT Channel_name FROM mysql.slave_master_info WHERE Host <> ''";

/** The donor cannot be cloned. The temporary mysqld is still empty, so a dump may follow. */
export class CloneRefusedError extends TerminalError {}

export async function copyByClone(
  context: CopyContext,
  donor: Endpoint,
  signal: AbortSignal,
): Promise<void> {
  const { progress, runDirectory, sourceLogin: login } = context;
  await appendFile(`${runDirectory}/init.sql`, LOGIN_STATEMENTS.map((sql) => `${sql};\n`).join(""));
  const report = (copiedBytes: number, totalBytes: number): void =>
    progress({ method: "Clone", copiedBytes, totalBytes });
  report(0, 0);
  await withCopySession(context, async (session) => {
    if (login.ca !== undefined) {
      const file = `${runDirectory}/source-ca.crt`;
      await writeFile(file, login.ca);
      await session.query("SET GLOBAL clone_ssl_ca = ?", [file]);
    }
    await runClone({ ...context, report }, { session, donor, login }, signal);
  }, signal).catch((error: Error) => {
    const { cause } = error;
    if (!INCOMPATIBLE_ERRORS.includes(sqlErrno(cause) ?? 0)) throw error;
    throw new CloneRefusedError("a clone needs the source's settings in spec.mysqld", { cause });
  });
  using session = await openClonedServer(context, donor, signal);
  pathsInDataDirectory(await listInnodbFiles(session));
  await removeGroupReplicationState(session);
  await removeChannels(session);
  await removeSourceAccounts(session, context);
  await lockAccountsWithoutPlugin(session, context.warn);
  const [row] = await session.query(
    "SELECT SUM(ESTIMATE) size FROM performance_schema.clone_progress",
  );
  report(Number(row?.size), Number(row?.size));
}

/** RESET REPLICA ALL skips a group's channels, and one of them stores a password. */
async function removeChannels(session: Session): Promise<void> {
  for (const name of (await session.query(CHANNELS_SQL)).map(firstColumnOf)) {
    await session.query("RESET REPLICA ALL FOR CHANNEL ?", [name]);
  }
  await session.query("SELECT asynchronous_connection_failover_reset()");
  const left = (await session.query(CHANNELS_SQL)).map(firstColumnOf);
  if (left.length > 0) throw new Error(`cannot remove the copied channels: ${left.join(", ")}`);
}

async function removeSourceAccounts(session: Session, { log }: CopyContext): Promise<void> {
  for (const account of (await session.query(ACCOUNTS_SQL)).map(accountOf)) {
    const name = quoteAccount(account);
    if (isApplicationAccount(account)) continue;
    if (!isBuiltInAccount(account)) {
      log.info("dropping an administrative account of the source", { account: name });
      await session.query(`DROP USER ${name}`);
    } else if (["root", AGENT_USER].includes(account.user)) {
      await session.query(`ALTER USER ${name} DISCARD OLD PASSWORD`);
    }
  }
}
