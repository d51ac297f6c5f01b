// One pass over a Cluster's Databases and Users: read the server, apply the plans, and read it again.
// An entry is free of problems only if its plan for the last read is empty.

import type {
  ApplicationProblem,
  WantedApplications,
  WantedUser,
} from "../../../api/agent/applications.ts";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { hashPassword } from "../../../mysql/accounts/password-hash.ts";
import {
  type FoundAccounts,
  type FoundDatabase,
  type NameRules,
  readApplicationAccounts,
  readDatabases,
  readNameRules,
} from "../../../mysql/applications/read-accounts.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import { siteRoleOf, type SiteRoleOption } from "../task.ts";
import type { InitSqlRunner } from "./init-sql.ts";
import { classifyAccountConflict, needsPassword, planAccount, planLocks } from "./plan-account.ts";
import { planDatabase, type Step, storedName } from "./plan-database.ts";
import { type ApplicationReferences, EntryError } from "./references.ts";

export type PassOptions = SiteRoleOption & {
  readonly session: Session;
  readonly references: Pick<ApplicationReferences, "readPassword">;
  readonly initSql: Pick<InitSqlRunner, "runOnce">;
  readonly log: Logger;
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
  readonly rules: NameRules;
};

const STATEMENT_TIMEOUT_MS = 60_000;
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
  const pass = new Pass(options);
  const before = await readServer(options.session);
  await pass.apply(wanted, before);
  const after = pass.changes.size === 0 ? before : await readServer(options.session);
  await pass.verify(wanted, after);
  const { changes, problems } = pass;
  const lockFailure = problems.get(DELETED_USERS)?.message;
  problems.delete(DELETED_USERS);
  return { changes, problems, lockFailure };
}

async function readServer(session: Session): Promise<ServerState> {
  const [rules, databases] = [await readNameRules(session), await readDatabases(session)];
  return { ...await readApplicationAccounts(session), databases, rules };
}

class Pass {
  readonly problems = new Map<string, ApplicationProblem>();
  readonly changes = new Map<string, string[]>();
  readonly #options: PassOptions;

  constructor(options: PassOptions) {
    this.#options = options;
  }

  async apply(all: WantedApplications, server: ServerState): Promise<void> {
    const { clusterUid, databases, users } = all;
    const { rules } = server;
    await this.#run(DELETED_USERS, planLocks(all, server));
    for (const database of databases) {
      const found = server.databases.get(storedName(database.name, rules));
      const steps = planDatabase(database, found);
      if (siteRoleOf(this.#options) === "active") await this.#run(database.uid, steps);
      else if (steps.length > 0) this.#note(database.uid, AWAITS_SOURCE);
    }
    // The latest change comes first, so that it does not wait for the checks of all other Users.
    for (const wanted of users.toSorted((a, b) => b.since - a.since)) {
      const found = server.accounts.get(wanted.name);
      const hash = needsPassword(wanted, found) ? await this.#readHash(wanted) : undefined;
      await this.#run(wanted.uid, planAccount({ clusterUid, wanted, found, rules, hash }));
    }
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
      this.#note(uid, classifyAccountConflict(wanted, server));
      const password = needsPassword(wanted, found) ? [{ what: "set the password" }] : [];
      this.#expectNone(uid, [...password, ...planAccount({ clusterUid, wanted, found, rules })]);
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

  async #run(uid: string, steps: readonly Step[]): Promise<void> {
    const { log, session } = this.#options;
    for (const { isOptional, sql, what } of steps) {
      try {
        await session.query(sql, [], STATEMENT_TIMEOUT_MS);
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

  #expectNone(uid: string, [step]: readonly Pick<Step, "what">[]): void {
    if (step === undefined) return;
    const message = `The change "${step.what}" did not take effect, or another client undid it`;
    this.#note(uid, { reason: "StatementFailed", message });
  }

  /** Keeps each entry's first problem, because it is the cause of the later ones. */
  #note(uid: string, problem: ApplicationProblem | undefined): void {
    if (problem !== undefined && !this.problems.has(uid)) this.problems.set(uid, problem);
  }
}
