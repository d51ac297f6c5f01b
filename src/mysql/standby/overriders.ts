// Finds the accounts that can write although `read_only` is on. Only `super_read_only` stops them.

import type { AccountName } from "../accounts/accounts.ts";
import { readPrivilegeHolders } from "../accounts/holders.ts";
import type { Session } from "../session.ts";

const OVERRIDES = `Super_priv = 'Y'
      OR (User, Host) IN (SELECT USER, HOST FROM mysql.global_grants WHERE PRIV = 'CONNECTION_ADMIN')`;

/** Includes root and a provider's own accounts. It needs SELECT on all schemas. @throws SqlError */
export function readReadOnlyOverriders(session: Session): Promise<AccountName[]> {
  return readPrivilegeHolders(session, OVERRIDES);
}
