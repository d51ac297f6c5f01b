// Reports accounts that a User of an earlier Cluster or of a standby's source has left in the data.
// They are not locked, because a User that was deleted looks the same as one that has yet to be
// applied.

import type { Finding } from "../../../api/agent/findings.ts";
import {
  IS_USER_ACCOUNT_SQL,
  MARK_SQL,
  ownershipMarkOf,
} from "../../../mysql/accounts/ownership.ts";
import { isMysqlAccessError } from "../../../mysql/session.ts";
import { formatTruncatedNameList } from "../../../mysql/shell/reboot-check.ts";
import type { RootPasswordRotation } from "../accounts/password-rotation.ts";
import {
  isLostConnection,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";

type Options = SiteRoleOption & { readonly root: Pick<RootPasswordRotation, "openSession"> };

const ORPHANS_SQL = `
  SELECT CONVERT(User USING utf8mb4) name FROM mysql.user
   WHERE ${IS_USER_ACCOUNT_SQL} AND account_locked = 'N' AND ${MARK_SQL} <> ? ORDER BY User`;

export class OrphanedAccountObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "orphaned-accounts",
    runsOn: "primary",
    whilePaused: "skip",
    writes: [],
    intervalMs: 20_000,
    activity: "listing the accounts that have no User",
  };
  readonly #options: Options;
  #isEligible = false;
  #candidates: ReadonlySet<string> = new Set();
  #orphans: readonly string[] = [];

  constructor(options: Options) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    if (!this.#isEligible || this.#orphans.length === 0) return [];
    const message = "These accounts were created for Users and can log in, but no User of this " +
      `Cluster manages them: ${formatTruncatedNameList(this.#orphans)}. Declare a User with ` +
      "adopt: true for each that is needed. For the others, run ALTER USER ... ACCOUNT LOCK or " +
      "DROP USER";
    return [{ reason: "AccountsOrphaned", message }];
  }

  isExpected(error: unknown): boolean {
    return isMysqlAccessError(error) || isLostConnection(error);
  }

  /** A standby must have its source's accounts, and compares them with those. */
  isNeeded({ cluster }: TaskView): boolean {
    return cluster !== undefined && siteRoleOf(this.#options) === "active";
  }

  standDown(): void {
    this.#isEligible = false;
  }

  async run({ cluster }: TaskView): Promise<void> {
    this.#isEligible = true;
    using session = await this.#options.root.openSession();
    const rows = await session.query(ORPHANS_SQL, [ownershipMarkOf(cluster?.uid ?? "")]);
    const names = rows.map(({ name }) => String(name));
    // Users that were applied with the Cluster take their accounts over before the second run.
    this.#orphans = names.filter((name) => this.#candidates.has(name));
    this.#candidates = new Set(names);
  }
}
