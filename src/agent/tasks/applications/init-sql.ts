// Runs a User's init script once, in a session of that User's account.
//
// The account's record notes the script's hash before the script starts, and "done" afterwards. A
// script that failed or was interrupted is therefore never repeated. Only a changed script runs.

import type { WantedUser } from "../../../api/agent/applications.ts";
import { describeError } from "../../../base/errors.ts";
import { shortHash } from "../../../base/hash.ts";
import type { AccountRecord } from "../../../mysql/accounts/read-accounts.ts";
import { fromBinaryText } from "../../../mysql/binary-text.ts";
import { DumpError } from "../../../mysql/dump/error.ts";
import { StatementReader } from "../../../mysql/dump/source/statement-reader.ts";
import { quoteIdentifier } from "../../../mysql/quote.ts";
import { type Login, type Session, sqlErrno } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { siteRoleOf, type SiteRoleOption } from "../task.ts";
import { renderRecordUpdate } from "./plan-user.ts";
import { type ApplicationReferences, EntryError } from "./references.ts";

export type InitSqlOptions = ContextFields<"clock" | "log"> & SiteRoleOption & {
  readonly references: Pick<ApplicationReferences, "readPassword" | "readScript">;
  readonly openAs: (login: Login) => Promise<Session>;
};

type Statement = { readonly sql: string; readonly place: string };

const DONE = "done";
/** Other Databases and Users wait while a script runs. */
const TIME_LIMIT_MS = 60_000;
const ER_PARSE_ERROR = 1064;
const REMEDY = "Earlier statements may have taken effect. To run the script again, change it";

export class InitSqlRunner {
  readonly #options: InitSqlOptions;
  /** By User UID, why its script failed. The account's record does not hold the cause. */
  readonly #causes = new Map<string, string>();

  constructor(options: InitSqlOptions) {
    this.#options = options;
  }

  /** Runs the script unless it has run before. @throws EntryError, SqlError */
  async runOnce(root: Session, user: WantedUser, record: AccountRecord): Promise<void> {
    const { log, openAs, references } = this.#options;
    if (user.initSql === undefined || record.init === DONE) return;
    const role = siteRoleOf(this.#options);
    if (role === "locked") {
      throw new EntryError("Pending", "The init SQL waits until the Cluster takes writes");
    }
    if (role === "standby") {
      // The script's effect comes from the source, so it must not run again after a promotion.
      await root.query(renderRecordUpdate(user.name, { init: DONE }));
      return log.info("skipped a User's init SQL on a standby", { user: user.object });
    }
    const script = await references.readScript(user.initSql);
    const hash = shortHash(script);
    if (record.init === hash) throw this.#failure(user);
    const statements = splitScript(script);
    const session = await openAs({
      user: user.name,
      password: await references.readPassword(user),
    });
    try {
      await session.query("SET SESSION sql_mode = DEFAULT, lock_wait_timeout = DEFAULT");
      const database = user.grants[0]?.database;
      if (database !== undefined) await session.query(`USE ${quoteIdentifier(database)}`);
      await root.query(renderRecordUpdate(user.name, { init: hash }));
      await this.#run(session, user, statements);
    } finally {
      session.close();
    }
    await root.query(renderRecordUpdate(user.name, { init: DONE }));
    this.#causes.delete(user.uid);
    log.info("ran a User's init SQL", { user: user.object });
  }

  async #run(session: Session, user: WantedUser, statements: readonly Statement[]): Promise<void> {
    const { clock } = this.#options;
    const deadline = clock.monotonic() + TIME_LIMIT_MS;
    // Without the COMMIT, a transaction that the script leaves open would be lost silently.
    const commit = { sql: "COMMIT", place: statements.at(-1)?.place ?? "line 1" };
    for (const { place, sql } of [...statements, commit]) {
      await session.query(sql, [], Math.max(deadline - clock.monotonic(), 1)).catch((error) => {
        // The message of a syntax error quotes the script.
        const cause = sqlErrno(error) === ER_PARSE_ERROR ? "syntax error" : describeError(error);
        this.#causes.set(user.uid, `failed in ${place}: ${cause}`);
        throw this.#failure(user);
      });
    }
  }

  #failure({ uid }: WantedUser): EntryError {
    const cause = this.#causes.get(uid) ??
      "failed or was interrupted before the primary or its agent changed; see the earlier Events";
    return new EntryError("InitSqlFailed", `The init SQL ${cause}. ${REMEDY}`);
  }
}

/** @throws EntryError */
function splitScript(script: string): Statement[] {
  const reader = new StatementReader();
  try {
    return [...reader.push(Buffer.from(script)), ...reader.end()].flatMap((item) => {
      const { kind, place } = item;
      if (kind === "source") throw new DumpError('"source" is not SQL', place);
      return kind === "statement" ? [{ sql: fromBinaryText(item.sql.text), place }] : [];
    });
  } catch (error) {
    if (!(error instanceof DumpError)) throw error;
    throw new EntryError("InitSqlFailed", `The init SQL was not run: ${error.message}`);
  }
}
