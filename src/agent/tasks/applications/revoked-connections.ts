// Closes the connections of a User's account after it was locked, was dropped or lost a privilege.
// MySQL lets an open connection keep working in all three cases. Connections are local to a member,
// so every agent runs this task.

import {
  type FoundAccount,
  readApplicationAccounts,
} from "../../../mysql/accounts/read-accounts.ts";
import { closeClients, type ListedClient } from "../../../mysql/clients/connections.ts";
import { isMysqlAccessError, type Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";
import { withRepairedRecords } from "./plan-user.ts";

type Accounts = ReadonlyMap<string, Pick<FoundAccount, "isLocked" | "privileges" | "record">>;
type Options = ContextFields<"clusterUid" | "log"> & {
  readonly local: Pick<LocalServerObserver, "withSession">;
};

/** MySQL checks these privileges at each use, and removes them when the routine is dropped. */
const ON_ROUTINE = /^[A-Z ]+ ON (PROCEDURE|FUNCTION) /;

/** Pure: the names of the accounts whose connections must be closed. */
export function decideRevokedAccounts(before: Accounts, now: Accounts): Set<string> {
  const locked = [...now].filter(([, { isLocked, record }]) => record !== undefined && isLocked);
  const reduced = [...before].filter(([name, { privileges, record }]) => {
    const current = now.get(name);
    if (current === undefined) return record !== undefined;
    const hasNewOwner = record !== undefined && record.owner !== current.record?.owner;
    return current.record !== undefined &&
      (hasNewOwner ||
        [...privileges].some((one) => !current.privileges.has(one) && !ON_ROUTINE.test(one)));
  });
  return new Set([...locked, ...reduced].map(([name]) => name));
}

export class RevokedConnectionCloser implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "revoked-connections",
    runsOn: "online",
    whilePaused: "skip",
    writes: ["the connections of locked or restricted accounts"],
    intervalMs: 5_000,
    activity: "closing the connections of accounts that lost privileges",
    remedy: { when: isMysqlAccessError, text: "Close them with KILL CONNECTION" },
    testedBy: "contract/applications.test.ts",
  };
  readonly #options: Options;
  #accounts: Accounts = new Map();

  constructor(options: Options) {
    this.#options = options;
  }

  isNeeded({ cluster, isSteady }: TaskView): boolean {
    return isSteady && cluster?.applicationsRevision !== undefined;
  }

  run(): Promise<void> {
    return this.#options.local.withSession((session) => this.#close(session));
  }

  async #close(session: Session): Promise<void> {
    const found = await readApplicationAccounts(session);
    const accounts = withRepairedRecords(found, {
      clusterUid: this.#options.clusterUid,
      users: [],
    });
    const revoked = decideRevokedAccounts(this.#accounts, accounts);
    // A connection does not show which of two accounts with the same name it uses.
    const isRevoked = ({ isRemote, user }: ListedClient): boolean =>
      isRemote && revoked.has(user) && !found.otherHosts.has(user);
    for (const { id, user } of revoked.size === 0 ? [] : await closeClients(session, isRevoked)) {
      this.#options.log.info("closed a connection of a locked or restricted account", { user, id });
    }
    this.#accounts = accounts;
  }
}
