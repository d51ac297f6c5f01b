// Keeps a Cluster's databases and accounts equal to its Database and User objects. It runs on the
// primary, as root, because the agents' account has no privileges on application databases.

import type {
  ApplicationsReport,
  DatabaseOrigin,
  WantedApplications,
} from "../../../api/agent/applications.ts";
import { formatTime } from "../../../base/clock.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import type { PendingRestartChecker } from "../settings/pending.ts";
import {
  type RunResult,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";
import { applyApplications, type PassResult } from "./apply-applications.ts";
import { type InitSqlOptions, InitSqlRunner } from "./init-sql.ts";
import { OVERLAP_END } from "./plan-user.ts";
import type { ApplicationReferences } from "./references.ts";

type ApplicationSyncOptions = Omit<InitSqlOptions, "references"> & SiteRoleOption & {
  readonly pending: Pick<PendingRestartChecker, "current">;
  readonly references: Pick<ApplicationReferences, keyof ApplicationReferences>;
};

const SYNC_INTERVAL_MS = 10_000;
/** A failure shortly after a change is usually a Role that is not in effect yet. */
const QUICK_RETRY_MS = 500;
const QUICK_RETRIES = 2;
/** These limits keep the report within the size limit of a Pod's annotations. */
const MAX_MESSAGES = 40;
const MAX_MESSAGE_LENGTH = 500;
const MAX_NOTES = 1_000;
const MAX_REPAIRS = 10;

export class ApplicationSync implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "applications",
    runsOn: "primary",
    whilePaused: "skip",
    writes: [
      "the databases of Databases, which it can drop",
      "the accounts of Users",
      "the procedure mysql.disable_generated_keys",
      "whatever a User's initSql changes",
    ],
    intervalMs: SYNC_INTERVAL_MS,
    retryMs: 2_000,
    activity: "applying Databases and Users",
    testedBy: "contract/applications.test.ts",
  };
  readonly #options: ApplicationSyncOptions;
  readonly #initSql: InitSqlRunner;
  /** Counts the times that this agent stopped acting, so that a late result can be ignored. */
  #term = 0;
  readonly #knownOrigins = new Map<string, DatabaseOrigin>();
  #key = "";
  #quickRetries = 0;
  #verified: ApplicationsReport | undefined;

  constructor(options: ApplicationSyncOptions) {
    this.#options = options;
    this.#initSql = new InitSqlRunner(options);
  }

  get report(): InstanceReportTaskFields {
    return { applications: this.#verified };
  }

  isNeeded({ cluster }: TaskView): boolean {
    return cluster?.applicationsRevision !== undefined;
  }

  rerunKey({ cluster }: TaskView): string {
    const key = [
      cluster?.applicationsRevision,
      siteRoleOf(this.#options),
      this.#term,
      this.#initSql.endedScripts,
      this.#isChangingWildcards,
    ].join();
    if (key !== this.#key) this.#quickRetries = QUICK_RETRIES;
    return this.#key = key;
  }

  standDown(): void {
    this.#term++;
    this.#verified = undefined;
  }

  async run({ cluster }: TaskView): Promise<RunResult> {
    const [term, before] = [this.#term, this.#verified];
    let result: PassResult;
    try {
      const wanted = await this.#options.references.readWanted(cluster?.uid ?? "");
      result = await this.#apply(wanted);
      if (term !== this.#term) return { skippedForMs: 0 };
      this.#verified = buildReport(wanted, result, {
        before,
        time: formatTime(this.#options.clock.now()),
      });
    } catch (error) {
      this.#verified = undefined;
      if (this.#quickRetries-- > 0) return { skippedForMs: QUICK_RETRY_MS };
      throw error;
    }
    if (result.lockFailure !== undefined) throw new Error(result.lockFailure);
    const isPending = this.#verified.problems.some(({ reason }) => reason === "Pending");
    return isPending && this.#quickRetries-- > 0 ? QUICK_RETRY_MS : SYNC_INTERVAL_MS;
  }

  get #isChangingWildcards(): boolean {
    return this.#options.pending.current?.names.includes("partial_revokes") === true;
  }

  async #apply(wanted: WantedApplications): Promise<PassResult> {
    using session = await this.#options.root.openSession();
    return await applyApplications(wanted, {
      ...this.#options,
      session,
      initSql: this.#initSql,
      knownOrigins: this.#knownOrigins,
      isChangingWildcards: this.#isChangingWildcards,
      verifiedRevision: this.#verified?.revision,
    });
  }
}

/** Pure. A change counts as a repair if the previous report had verified the same entry. */
export function buildReport(
  { databases, revision, users }: WantedApplications,
  { changes, notes, origins, problems }: Omit<PassResult, "lockFailure">,
  { before, time }: { readonly before: ApplicationsReport | undefined; readonly time: string },
): ApplicationsReport {
  const hadProblem = new Set(before?.problems.flatMap(({ uids }) => uids));
  const repairs = [...databases, ...users]
    .filter(({ since, uid }) => since <= (before?.revision ?? -1) && !hadProblem.has(uid))
    .flatMap(({ uid }) => {
      const what = changes.get(uid)?.filter((one) => one !== OVERLAP_END).join("; ");
      return what ? [{ uid, at: time, what: what.slice(0, MAX_MESSAGE_LENGTH) }] : [];
    });
  const older = (before?.repairs ?? []).filter(({ uid }) => repairs.every((r) => r.uid !== uid));
  return {
    revision,
    problems: groupByMessage(problems),
    notes: groupByMessage(
      notes.toSorted(([, a], [, b]) => b.reason.localeCompare(a.reason)).slice(0, MAX_NOTES),
    ),
    knowsChangeCapture: true,
    origins: Object.fromEntries(origins),
    repairs: [...older, ...repairs].slice(-MAX_REPAIRS),
  };
}

type Group<R> = { uids: string[]; reason: R; message: string };

function groupByMessage<R extends string>(
  problems: Iterable<readonly [string, Omit<Group<R>, "uids">]>,
): Group<R>[] {
  const groups = new Map<string, Group<R>>();
  for (const [uid, { message: full, reason }] of problems) {
    const short = full.slice(0, MAX_MESSAGE_LENGTH);
    const message = groups.size < MAX_MESSAGES || groups.has(reason + short)
      ? short
      : "The details are omitted until the other Databases and Users have fewer problems";
    groups.getOrInsert(reason + message, { uids: [], reason, message }).uids.push(uid);
  }
  return [...groups.values()];
}
