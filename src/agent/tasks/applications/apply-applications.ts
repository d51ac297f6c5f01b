// One pass over a Cluster's Databases and Users: read the server, apply the plans, and read it again.
// An entry is free of problems only if its plan for the last read is empty.
//
// Changed Users are applied first, from a read of only their accounts, so that a change does not
// wait for the drift check of all other Users.

import type {
  ApplicationNote,
  ApplicationProblem,
  DatabaseOrigin,
  WantedApplications,
  WantedDatabase,
  WantedUser,
} from "../../../api/agent/applications.ts";
import { describeError } from "../../../base/errors.ts";
import type { Logger } from "../../../base/log.ts";
import { hashPassword } from "../../../mysql/accounts/password-hash.ts";
import type { PlannedStatement } from "../../../mysql/accounts/plan-account.ts";
import { hasContent } from "../../../mysql/applications/databases.ts";
import { type Session, sqlErrno } from "../../../mysql/session.ts";
import { readDefinedObjects } from "../../../mysql/standby/definers.ts";
import { siteRoleOf, type SiteRoleOption } from "../task.ts";
import { classifyUnsafeGrant } from "./database-patterns.ts";
import type { InitSqlRunner } from "./init-sql.ts";
import { CREATE_KEY_PROCEDURE } from "./key-procedure.ts";
import {
  type AccountPlanInput,
  classifyAccountConflict,
  needsPassword,
  planLocks,
  planUser,
} from "./plan-user.ts";
import {
  classifyDatabaseConflict,
  decideOrigin,
  planDatabase,
  storedName,
} from "./plan-database.ts";
import { type ApplicationServer, readApplicationServer } from "./read-server.ts";
import { type ApplicationReferences, EntryError } from "./references.ts";
import { classifyWildcard, reviewGrants } from "./review-grants.ts";

export type PassOptions = SiteRoleOption & {
  readonly session: Session;
  readonly references: Pick<ApplicationReferences, "readPassword">;
  readonly initSql: Pick<InitSqlRunner, "runOnce">;
  readonly log: Logger;
  /** The origins that this agent has found, until the operator has recorded them. A pass adds to it. */
  readonly knownOrigins: Map<string, DatabaseOrigin>;
  /** True while a change of partial_revokes has yet to reach this member, which is the last. */
  readonly isChangingWildcards?: boolean;
  /** The revision of this agent's last complete pass. */
  readonly verifiedRevision?: number | undefined;
};

export type PassResult = {
  readonly problems: ReadonlyMap<string, ApplicationProblem>;
  readonly notes: readonly (readonly [uid: string, ApplicationNote])[];
  /** By UID, the origins that differ from the entry's. */
  readonly origins: ReadonlyMap<string, DatabaseOrigin>;
  /** By UID, what was changed. */
  readonly changes: ReadonlyMap<string, readonly string[]>;
  /** The first failure to lock the account of a deleted User. */
  readonly lockFailure: string | undefined;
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

const AWAITS_ACKNOWLEDGEMENT: ApplicationProblem = {
  reason: "Pending",
  message:
    "The init SQL waits while its Database reports DatabaseDropped. If you restore that data, first remove spec.initSql",
};
const DATABASE_KEPT = "The database is kept, because this object neither created nor adopted it";
const ACCOUNT_KEPT =
  "The account is locked instead of dropped. Drop it with SQL once its objects have another definer, such as";
const DEFINER_RESTRICTED =
  "The account has lost privileges. Check the objects that run with them, such as";
const NEWLINE_IGNORED =
  "The password in the Secret ends with a newline, which the account's password lacks. " +
  "Remove it, or an application that sends the exact value gets error 1045";

/** An acknowledged drop starts a new history. */
const originKeyOf = ({ acknowledged, uid }: WantedDatabase): string => `${uid} ${acknowledged}`;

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
      await readApplicationServer(options, wanted, changed.map(({ name }) => name)),
    );
  }
  const before = await readApplicationServer(options, wanted);
  const hasWritten = await pass.apply(wanted, others, before);
  const after = hasWritten ? await readApplicationServer(options, wanted) : before;
  await pass.verify(wanted, after);
  const { changes, notes, origins, problems } = pass;
  const lockFailure = problems.get(DELETED_USERS)?.message;
  problems.delete(DELETED_USERS);
  return { changes, notes, origins, problems, lockFailure };
}

class Pass {
  readonly problems = new Map<string, ApplicationProblem>();
  readonly changes = new Map<string, string[]>();
  readonly notes: [string, ApplicationNote][] = [];
  readonly origins = new Map<string, DatabaseOrigin>();
  /** The UIDs of deleted Users whose accounts define stored objects. */
  readonly #definers = new Set<string>();
  readonly #options: PassOptions;
  #writes = 0;

  constructor(options: PassOptions) {
    this.#options = options;
  }

  /** Applies the locks, the Databases and the given Users. Returns true if it changed the server. */
  async apply(
    all: WantedApplications,
    users: readonly WantedUser[],
    server: ApplicationServer,
  ): Promise<boolean> {
    const { clusterUid, databases } = all;
    const writesBefore = this.#writes;
    const isActive = siteRoleOf(this.#options) === "active";
    await this.#run(DELETED_USERS, planLocks(all, server));
    for (const entry of databases.filter(({ uid }) => !this.problems.has(uid))) {
      const found = server.databases.get(storedName(entry.name, server.rules));
      const database = await this.#withOrigin(entry, server);
      const steps = planDatabase(database, found);
      if (isActive) await this.#run(entry.uid, steps);
      else if (steps.length > 0) this.#note(entry.uid, AWAITS_SOURCE);
      // An application may fill the new database before the next read.
      if (!found && this.changes.has(entry.uid) && !entry.drop) this.#setOrigin(entry, "Created");
    }
    const migrator = users.find(({ schemaMigrations }) => schemaMigrations);
    const createsProcedure = migrator !== undefined && isActive && !server.hasKeyProcedure;
    if (createsProcedure) await this.#run(migrator.uid, [CREATE_KEY_PROCEDURE]);
    const hasKeyProcedure = server.hasKeyProcedure || createsProcedure;
    for (const wanted of users) {
      await this.#applyUser({
        ...server,
        clusterUid,
        wanted,
        found: server.accounts.get(wanted.name),
        hasKeyProcedure,
      });
    }
    return this.#writes > writesBefore;
  }

  async verify(
    { clusterUid, databases, users }: WantedApplications,
    server: ApplicationServer,
  ): Promise<void> {
    const { rules } = server;
    const dropped = new Set<string>();
    for (const entry of databases) {
      const found = server.databases.get(storedName(entry.name, rules));
      const database = await this.#withOrigin(entry, server);
      this.#note(entry.uid, classifyDatabaseConflict(database, found));
      this.#expectNone(entry.uid, planDatabase(database, found));
      if (database.origin === "Dropped") dropped.add(entry.name);
      if (entry.drop && found) this.#warn(entry.uid, DATABASE_KEPT);
    }
    for (const wanted of users) {
      const { uid } = wanted;
      const found = server.accounts.get(wanted.name);
      this.#note(
        uid,
        classifyAccountConflict(wanted, server) ?? classifyWildcard(wanted, server) ??
          classifyUnsafeGrant(wanted, rules),
      );
      const password = needsPassword(wanted, found) ? [{ what: "set the password" }] : [];
      const isDefiner = this.#definers.has(uid);
      this.#expectNone(uid, [
        ...password,
        ...planUser({ ...server, clusterUid, wanted, found, isDefiner }),
      ]);
      if (this.problems.has(uid) || wanted.drop || !wanted.secret || !found?.record) continue;
      for (const note of reviewGrants(wanted, server)) this.notes.push([uid, note]);
      if (found.record.newline) this.#warn(uid, NEWLINE_IGNORED);
      const isDue = wanted.initSql !== undefined && found.record.init !== "done";
      if (isDue && wanted.grants.some(({ database }) => dropped.has(database))) {
        this.#note(uid, AWAITS_ACKNOWLEDGEMENT);
        continue;
      }
      await this.#options.initSql.runOnce(this.#options.session, wanted, found.record)
        .catch((error: unknown) => this.#fail(uid, "start the init SQL", error));
    }
  }

  async #withOrigin(entry: WantedDatabase, server: ApplicationServer): Promise<WantedDatabase> {
    const { knownOrigins, session } = this.#options;
    const name = storedName(entry.name, server.rules);
    const known = entry.origin === "Dropped"
      ? entry.origin
      : knownOrigins.get(originKeyOf(entry)) ?? entry.origin;
    const exists = server.databases.has(name);
    const origin = decideOrigin(
      { ...entry, origin: known },
      {
        exists,
        hasContent: exists && known === "Unknown" && await hasContent(session, name),
        isActive: siteRoleOf(this.#options) === "active",
      },
    );
    if (origin !== undefined && origin !== entry.origin) this.#setOrigin(entry, origin);
    else knownOrigins.delete(originKeyOf(entry));
    return { ...entry, origin };
  }

  #setOrigin(entry: WantedDatabase, origin: DatabaseOrigin): void {
    this.#options.knownOrigins.set(originKeyOf(entry), origin);
    this.origins.set(entry.uid, origin);
  }

  async #applyUser(input: AccountPlanInput): Promise<void> {
    const { found, wanted } = input;
    const { drop, name, uid } = wanted;
    const password = needsPassword(wanted, found) ? await this.#readHash(wanted) : undefined;
    const takesAway = planUser({ ...input, ...password }).some(({ sql }) =>
      /^(DROP|REVOKE) /.test(sql)
    );
    const objects = takesAway ? await readDefinedObjects(this.#options.session, `${name}@%`) : [];
    const isDefiner = objects.length > 0;
    if (isDefiner) {
      this.#definers.add(uid);
      this.#warn(uid, `${drop ? ACCOUNT_KEPT : DEFINER_RESTRICTED}: ${objects.join(", ")}`);
    }
    await this.#run(uid, planUser({ ...input, ...password, isDefiner }));
  }

  async #readHash(
    user: WantedUser,
  ): Promise<Pick<AccountPlanInput, "hash" | "newline"> | undefined> {
    try {
      const { newline, password } = await this.#options.references.readPassword(user);
      return { hash: hashPassword(password.reveal(), user.uid), newline };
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

  #warn(uid: string, message: string): void {
    this.notes.push([uid, { reason: "Warning", message }]);
  }

  /** Keeps each entry's first problem, because it is the cause of the later ones. */
  #note(uid: string, problem: ApplicationProblem | undefined): void {
    if (problem !== undefined && !this.problems.has(uid)) this.problems.set(uid, problem);
  }
}
