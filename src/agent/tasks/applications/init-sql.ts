// Runs a User's init script once, in the background, in a session of that User's account.
//
// The account's record notes the script's hash before the script starts, and "done" afterwards. A
// script that failed or was interrupted is therefore never repeated. A changed script runs, unless it
// repeats a statement that may have changed rows already. Only a pass writes the record.

import type { WantedUser } from "../../../api/agent/applications.ts";
import { describeError } from "../../../base/errors.ts";
import { shortHash } from "../../../base/hash.ts";
import type { AccountRecord } from "../../../mysql/accounts/read-accounts.ts";
import { tryNamedLock } from "../../../mysql/clients/named-lock.ts";
import { quoteIdentifier } from "../../../mysql/quote.ts";
import type { Login, Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import type { RootPasswordRotation } from "../accounts/password-rotation.ts";
import { siteRoleOf, type SiteRoleOption } from "../task.ts";
import { type InitStatement, runScript, splitScript } from "./init-script.ts";
import { renderRecordUpdate } from "./plan-user.ts";
import { type ApplicationReferences, EntryError } from "./references.ts";

export type InitSqlOptions = ContextFields<"clock" | "log"> & SiteRoleOption & {
  readonly references: Pick<ApplicationReferences, "readPassword" | "readScript">;
  readonly root: Pick<RootPasswordRotation, "openSession">;
  readonly openAs: (login: Login) => Promise<Session>;
  readonly initSqlTimeLimitMs?: number;
};

type Outcome = { readonly record: Partial<AccountRecord>; readonly failure: string | undefined };

const DONE = "done";
const TIME_LIMIT_MS = 60_000;
/** A script's session holds this lock, so that a restarted agent can find and kill it. */
const LOCK = "mysql-operator.init-sql";
const CHANGES_ROWS =
  /^(\/\*!\d*\s*)?(CALL|DELETE|DROP|EXECUTE|INSERT|LOAD|REPLACE|TRUNCATE|UPDATE|WITH)\b/i;
/** Of each script. The record is read in every pass, so it must stay small. */
const MAX_RECORDED_STATEMENTS = 1_000;

const hashesOf = (statements: readonly InitStatement[]): string[] =>
  statements.filter(({ sql }) => CHANGES_ROWS.test(sql)).slice(0, MAX_RECORDED_STATEMENTS).map((
    { sql },
  ) => shortHash(sql.toLowerCase().replace(/[\s`]/g, "")));

export class InitSqlRunner {
  endedScripts = 0;
  /** Only one script runs at a time. `ended` never rejects. */
  running: { readonly user: string; readonly ended: Promise<void> } | undefined;
  readonly #options: InitSqlOptions;
  /** By User UID, the outcomes that are not recorded yet. */
  readonly #outcomes = new Map<string, Outcome>();
  /** By User UID, why its script failed. The account's record does not hold the cause. */
  readonly #causes = new Map<string, string>();

  /** The UIDs of the Users whose scripts were done, in case an account is dropped with its record. */
  readonly #done = new Set<string>();

  constructor(options: InitSqlOptions) {
    this.#options = options;
  }

  /** Starts the script if it is due. @throws EntryError until it has completed, SqlError */
  async runOnce(root: Session, user: WantedUser, record: AccountRecord): Promise<void> {
    const { log, references } = this.#options;
    const outcome = this.#outcomes.get(user.uid);
    if (outcome !== undefined) return await this.#record(root, user, outcome);
    if (record.init === DONE) this.#done.add(user.uid);
    if (user.initSql === undefined || record.init === DONE) return;
    const role = siteRoleOf(this.#options);
    if (role === "locked") {
      throw new EntryError("Pending", "The init SQL waits until the Cluster takes writes");
    }
    if (role === "standby" || this.#done.has(user.uid)) {
      // A standby gets the script's effect from its source, so it must not run again after a promotion.
      await root.query(renderRecordUpdate(user.name, { init: DONE }));
      return log.info("skipped a User's init SQL, which has run before or at the source", {
        user: user.object,
      });
    }
    const other = this.running?.user;
    if (other === undefined) {
      await tryNamedLock(root, LOCK, 0);
      await root.query("DO RELEASE_LOCK(?)", [LOCK]);
      const script = await references.readScript(user.initSql);
      if (record.init === shortHash(script)) throw this.#failure(user);
      await this.#start(user, script, record.applied ?? []);
    }
    throw new EntryError("Pending", `The init SQL of the User ${other ?? user.object} is running`);
  }

  async #start(user: WantedUser, script: string, earlier: readonly string[]): Promise<void> {
    const { clock, initSqlTimeLimitMs: timeLimitMs = TIME_LIMIT_MS, openAs, references } =
      this.#options;
    const statements = splitScript(script);
    refuseRepetitions(statements, new Set(earlier));
    const { password } = await references.readPassword(user);
    const session = await openAs({ user: user.name, password });
    let root: Session | undefined;
    const close = (): void => [session, root].forEach((one) => one?.close());
    try {
      root = await this.#options.root.openSession();
      await session.query("SET SESSION sql_mode = DEFAULT, lock_wait_timeout = DEFAULT");
      await session.query("DO GET_LOCK(?, 0)", [LOCK]);
      const database = user.grants[0]?.database;
      if (database !== undefined) await session.query(`USE ${quoteIdentifier(database)}`);
      await root.query(
        renderRecordUpdate(user.name, {
          init: shortHash(script),
          applied: [...earlier, ...hashesOf(statements)],
        }),
      );
    } catch (error) {
      close();
      throw error;
    }
    const ended = runScript(statements, { clock, root, session, timeLimitMs })
      .catch((error: unknown) => ({
        failure: `was interrupted: ${describeError(error)}`,
        applied: statements,
      }))
      .then(({ applied, failure }) => {
        close();
        const record = failure
          ? { applied: [...earlier, ...hashesOf(applied)] }
          : { init: DONE, applied: [] };
        this.#outcomes.set(user.uid, { record, failure });
        this.running = undefined;
        this.endedScripts++;
      });
    this.running = { user: user.object, ended };
  }

  async #record(root: Session, user: WantedUser, { failure, record }: Outcome): Promise<void> {
    await root.query(renderRecordUpdate(user.name, record));
    this.#outcomes.delete(user.uid);
    this.#causes.delete(user.uid);
    if (failure === undefined) {
      return this.#options.log.info("ran a User's init SQL", { user: user.object });
    }
    this.#causes.set(user.uid, failure);
    throw this.#failure(user);
  }

  #failure({ uid }: WantedUser): EntryError {
    const cause = this.#causes.get(uid) ??
      "failed or was interrupted before the primary or its agent changed; see the earlier Events";
    return new EntryError(
      "InitSqlFailed",
      `The init SQL ${cause}. Earlier statements may have taken effect. ` +
        "Change the script so that it does only the rest",
    );
  }
}

function refuseRepetitions(
  statements: readonly InitStatement[],
  applied: ReadonlySet<string>,
): void {
  const places = statements.filter((one) => hashesOf([one]).some((hash) => applied.has(hash))).map((
    { place },
  ) => place);
  if (places.length === 0) return;
  throw new EntryError(
    "InitSqlFailed",
    "The init SQL was not run, because an earlier attempt may have applied some statements. Check the " +
      `data, and remove them, or reword those that must run again: ${places.join(", ")}`,
  );
}
