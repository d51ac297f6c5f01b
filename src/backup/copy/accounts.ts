// Copies the applications' accounts, roles and grants for a dump, with their password hashes.

import { TerminalError } from "../../base/errors.ts";
import { quoteAccount } from "../../mysql/accounts/accounts.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import { accountOf, ACCOUNTS_SQL, firstColumnOf } from "./facts.ts";
import { isApplicationAccount } from "../../api/cluster/source-scope.ts";

export type CopiedAccount = {
  readonly name: string;
  /** It contains the password's hash, and must not be logged. */
  readonly create: string;
  readonly grants: readonly string[];
};

const NAME = "`(?:[^`]|``)*`";
const DEFAULT_ROLES = new RegExp(` DEFAULT ROLE (?:${NAME}@${NAME},?)+(?= REQUIRE )`);

/** @throws SqlError */
export async function readAccounts(session: Session): Promise<CopiedAccount[]> {
  const accounts: CopiedAccount[] = [];
  const names = (await session.query(ACCOUNTS_SQL)).map(accountOf).filter(isApplicationAccount);
  for (const name of names.map(quoteAccount)) {
    const [create = ""] = (await session.query(`SHOW CREATE USER ${name}`)).map(firstColumnOf);
    const grants = (await session.query(`SHOW GRANTS FOR ${name}`)).map(firstColumnOf);
    // A default role can be set only after that role is created and granted.
    const roles = DEFAULT_ROLES.exec(create)?.map((clause) => `ALTER USER ${name}${clause}`) ?? [];
    accounts.push({
      name,
      create: create.replace(DEFAULT_ROLES, ""),
      grants: [...grants.flatMap(splitGlobalGrant), ...roles],
    });
  }
  return accounts;
}

/** One statement for each global privilege, so that an unknown one does not fail the others. */
function splitGlobalGrant(grant: string): string[] {
  const [, privileges, rest] = /^GRANT ([A-Z_0-9, ]+)( ON \*\.\* TO .*)$/s.exec(grant) ?? [];
  return privileges?.split(/, ?/).map((privilege) => `GRANT ${privilege}${rest}`) ?? [grant];
}

/** Creates the accounts without their grants, which may need tables and routines. */
export async function createAccounts(
  session: Session,
  accounts: readonly CopiedAccount[],
): Promise<void> {
  for (const { create, name } of accounts) {
    await session.query(create).catch((error: unknown) => {
      const errno = sqlErrno(error);
      if (errno === undefined) throw error;
      // Leave out the server's message, which may quote the hash.
      throw new TerminalError(
        `cannot create the account ${name} (MySQL error ${errno}): change or drop it at the source`,
      );
    });
  }
}
