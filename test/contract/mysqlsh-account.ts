import { AGENT_PASSWORD, AGENT_USER } from "../../fixtures/mysqld/mod.ts";
import { renderOptionFile } from "../../src/mysql/accounts/accounts.ts";
import type { Stage } from "./mysqlsh-stage.ts";

/** The agent's own option file. */
export function agentFile(password = AGENT_PASSWORD, caFile?: string): string {
  return renderOptionFile({ user: AGENT_USER, password, caFile });
}

/** While its recovery account is locked there, the others cannot log in to the third member, and it does not get into the group. */
export async function lockAccount(stage: Stage, verb: "LOCK" | "UNLOCK"): Promise<void> {
  const third = stage.server(4103);
  const [before] = await third.query("SELECT @@GLOBAL.super_read_only locked");
  (await third.hold(
    "SET GLOBAL super_read_only = OFF",
    "SET SESSION sql_log_bin = 0",
    `ALTER USER 'mysql_innodb_cluster_3003'@'%' ACCOUNT ${verb}`,
    `SET GLOBAL super_read_only = ${before!.locked}`,
  ))();
}
