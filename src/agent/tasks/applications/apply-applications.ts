// One pass over a Cluster's Databases and Users: read the server, apply the plans, and read it again.
// An entry is free of problems only if its plan for the last read is empty.
//
// Changed Users are applied first, from a read of only their accounts, so that a change does not
// wait for the drift check of all other Users.

import type {
  ApplicationProblem,
  WantedApplications,
  WantedUser,
} from "../../../api/agent/applications.ts";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { hashPassword } from "../../../mysql/accounts/password-hash.ts";
import type { PlannedStatement } from "../../../mysql/accounts/plan-account.ts";
import {
  type FoundAccounts,
  readApplicationAccounts,
} from "../../../mysql/accounts/read-accounts.ts";
import { type FoundDatabase, readDatabases, readNameRules } from "../../../mysql/databases.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import { siteRoleOf, type SiteRoleOption } from "../task.ts";
import { classifyUnsafeGrant, type GrantRules } from "./database-patterns.ts";
import type { InitSqlRunner } from "./init-sql.ts";
import {
  classifyAccountConflict,
  needsPassword,
  planLocks,
  planUser,
  withRepairedRecords,
} from "./plan-user.ts";
import { planDatabase, storedName } from "./plan-database.ts";
import { type ApplicationReferences, EntryError } from "./references.ts";

export type PassOptions = SiteRoleOption & {
  readonly session: Session;
  readonly references: Pick<ApplicationReferences, "readPassword">;
  readonly initSql: Pick<InitSqlRunner, "runOnce">;
  readonly log: Logger;
  /** True while a change of partial_revokes has yet to reach this member, which is the last. */
  readonly isChangingWildcards?: boolean;
  /** The revision of this agent's last complete pass. */
  readonly verifiedRevision?: number | undefined;
};

export type PassResult = {
  readonly problems: ReadonlyMap<string, ApplicationProblem>;
  /** By UID, what was changed. */
  readonly changes: ReadonlyMap<string, readonly string[]>;
  /** The first failure to lock the account of a deleted User. */
  readonly lockFailure: string | undefined;
};

type ServerState = FoundAccounts & {
  readonly databases: ReadonlyMap<string, FoundDatabase>;
  readonly rules: GrantRules;
};

const STATEMENT_TIMEOUT_MS = 60_000;
/** A bulk change must not delay locking the accounts of deleted Users. */
const MAX_USERS_APPLIED_FIRST = 10;
/** Errors which mean that this member cannot write at present, whatever the statement. */
const NOT_WRITABLE = [1053, 1290, 1317, 3100, 3101, 4094];
/** Stands in for a UID. The accounts of deleted Users have no entry. */
const DELETED_USERS = "";
const AWAITS_SOURCE: ApplicationProblem = {
  reason: "Pending",
  message:
    "The Cluster is a standby, so it gets its databases from the source. Make the change there",
};

/** @throws if the server or the API server is unavailable */
export async function applyApplications(
  wanted: WantedApplications,
  options: PassOptions,
): Promise<PassResult> {
  const { verifiedRevision = Infinity } = options;
  const pass = new Pass(options);
  const changed = wanted.users.filter(({ since }) => since > verifiedRevision).slice(
    0,
    MAX_USERS_APPLIED_FIRST,
  );
  const others = wanted.users.filter((user) => !changed.includes(user));
  if (changed.length > 0) {
    await pass.apply(
      wanted,
      changed,
      await readServer(options, wanted, changed.map(({ name }) => name)),
    );
  }
  const before = await readServer(options, wanted);
  const hasWritten = await pass.apply(wanted, others, before);
  const after = hasWritten ? await readServer(options, wanted) : before;
  await pass.verify(wanted, after);
  const { changes, problems } = pass;
  const lockFailure = problems.get(DELETED_USERS)?.message;
  problems.delete(DELETED_USERS);
  return { changes, problems, lockFailure };
}

async function readServer(
  { isChangingWildcards, session }: PassOptions,
  wanted: WantedApplications,
  names?: readonly string[],
): Promise<ServerState> {
  const [rules, databases] = [await readNameRules(session), await readDatabases(session)];
  const found = await readApplicationAccounts(session, names);
  const duringChange = isChangingWildcards ? [...databases.keys()] : undefined;
  return {
    ...found,
    accounts: withRepairedRecords(found, wanted),
    databases,
    rules: { ...rules, duringChange },
  };
}

class Pass {
  readonly problems = new Map<string, ApplicationProblem>();
  readonly changes = new Map<string, string[]>();
  readonly #options: PassOptions;
  #writes = 0;

  constructor(options: PassOptions) {
    this.#options = options;
  }

  /** Applies the locks, the Databases and the given Users. Returns true if it changed the server. */
  async apply(
    all: WantedApplications,
    users: readonly WantedUser[],
    server: ServerState,
  ): Promise<boolean> {
    const { clusterUid, databases } = all;
    const writesBefore = this.#writes;
    const { rules } = server;
    await this.#run(DELETED_USERS, planLocks(all, server));
    for (const database of databases.filter(({ uid }) => !this.problems.has(uid))) {
      const found = server.databases.get(storedName(database.name, rules));
      const steps = planDatabase(database, found);
      if (siteRoleOf(this.#options) === "active") await this.#run(database.uid, steps);
      else if (steps.length > 0) this.#note(database.uid, AWAITS_SOURCE);
    }
    for (const wanted of users) {
      const found = server.accounts.get(wanted.name);
      const hash = needsPassword(wanted, found) ? await this.#readHash(wanted) : undefined;
      await this.#run(wanted.uid, planUser({ clusterUid, wanted, found, rules, hash }));
    }
    return this.#writes > writesBefore;
  }

  async verify(
    { clusterUid, databases, users }: WantedApplications,
    server: ServerState,
  ): Promise<void> {
    const { initSql, session } = this.#options;
    const { rules } = server;
    for (const database of databases) {
      const found = server.databases.get(storedName(database.name, rules));
      this.#expectNone(database.uid, planDatabase(database, found));
    }
    for (const wanted of users) {
      const { uid } = wanted;
      const found = server.accounts.get(wanted.name);
      this.#note(
        uid,
        classifyAccountConflict(wanted, server) ?? classifyUnsafeGrant(wanted, rules),
      );
      const password = needsPassword(wanted, found) ? [{ what: "set the password" }] : [];
      this.#expectNone(uid, [...password, ...planUser({ clusterUid, wanted, found, rules })]);
      if (this.problems.has(uid) || wanted.drop || !wanted.secret || !found?.record) continue;
      await initSql.runOnce(session, wanted, found.record)
        .catch((error: unknown) => this.#fail(uid, "start the init SQL", error));
    }
  }

  async #readHash(user: WantedUser): Promise<string | undefined> {
    try {
      return hashPassword((await this.#options.references.readPassword(user)).reveal(), user.uid);
    } catch (error) {
      this.#fail(user.uid, "read the password", error);
      return undefined;
    }
  }

  async #run(uid: string, steps: readonly PlannedStatement[]): Promise<void> {
    const { log, session } = this.#options;
    for (const { isOptional, sql, what } of steps) {
      try {
        await session.query(sql, [], STATEMENT_TIMEOUT_MS);
        this.#writes++;
        this.changes.set(uid, [...this.changes.get(uid) ?? [], what]);
        log.info("changed a database or account", { uid, change: what });
      } catch (error) {
        this.#fail(uid, what, error);
        if (!isOptional) return;
      }
    }
  }

  /** Records an error that concerns one entry, and rethrows any other. */
  #fail(uid: string, what: string, error: unknown): void {
    if (error instanceof EntryError) return this.#note(uid, error.problem);
    const errno = sqlErrno(error);
    if (errno === undefined || NOT_WRITABLE.includes(errno)) throw error;
    const cause = describeError(error).replace(/\$A\$\S+/g, "[redacted]");
    this.#note(uid, { reason: "StatementFailed", message: `Cannot ${what}: ${cause}` });
  }

  #expectNone(uid: string, [step]: readonly Pick<PlannedStatement, "what">[]): void {
    if (step === undefined) return;
    const message = `The change "${step.what}" did not take effect, or another client undid it`;
    this.#note(uid, { reason: "StatementFailed", message });
  }

  /** Keeps each entry's first problem, because it is the cause of the later ones. */
  #note(uid: string, problem: ApplicationProblem | undefined): void {
    if (problem !== undefined && !this.problems.has(uid)) this.problems.set(uid, problem);
  }
}
