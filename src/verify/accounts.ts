// Reads a member's accounts and roles in the form in which definitions.ts compares objects.

import { AGENT_USER } from "../api/names.ts";
import { type AccountName, quoteAccount } from "../mysql/accounts/accounts.ts";
import { type SchemaObjectChecksums, schemaObjectKey } from "../mysql/schemas.ts";
import type { Session } from "../mysql/session.ts";
import { readInventoryAccounts } from "../mysql/standby/inventory.ts";

export const ACCOUNT_KIND = "account";

/** An interrupted connectivity test of MySQL Shell leaves these, without privileges. */
const SHELL_TEST_USERS = ["mysqlsh.test", "mysqlsh-lo.test"];

/** Each member writes these without the binary log. The agents check the Cluster's own accounts. */
function isLocalAccount({ host, user }: AccountName): boolean {
  return ["%", "localhost"].includes(host) &&
    (["root", AGENT_USER, ...SHELL_TEST_USERS].includes(user) ||
      /^mysql(\.|_innodb_cluster_)/.test(user));
}

/** @throws SqlError */
export async function readAccountChecksums(session: Session): Promise<SchemaObjectChecksums> {
  const accounts = (await readInventoryAccounts(session)).filter((one) => !isLocalAccount(one));
  return new Map(accounts.map(({ host, isLocked, login, oldPassword, rights, user }) => [
    schemaObjectKey({ kind: ACCOUNT_KIND, schema: quoteAccount({ host, user }), name: "" }),
    JSON.stringify([login, oldPassword, isLocked, rights]),
  ]));
}

/** A counter that changes whenever the server has changed an account. @throws SqlError */
export async function readAccountStatementCount(session: Session): Promise<number> {
  const rows = await session.query(
    "SHOW GLOBAL STATUS WHERE Variable_name REGEXP " +
      "'^Com_((create|alter|drop|rename)_(user|role)|grant|revoke|set_password)'",
  );
  return rows.reduce((sum, row) => sum + Number(row.Value), 0);
}
