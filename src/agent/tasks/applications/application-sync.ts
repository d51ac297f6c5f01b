// Keeps a Cluster's databases and accounts equal to its Database and User objects. It runs on the
// primary, as root, because the agents' account has no privileges on application databases.

import type {
  ApplicationProblem,
  ApplicationsReport,
  WantedApplications,
} from "../../../api/agent/applications.ts";
import type { Finding } from "../../../api/agent/findings.ts";
import { formatTime } from "../../../base/clock.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import type { RootPasswordRotation } from "../accounts/password-rotation.ts";
import {
  type SiteRole,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskInput,
  type TaskScheduler,
} from "../task.ts";
import { applyApplications, type PassResult } from "./apply-applications.ts";
import { type InitSqlOptions, InitSqlRunner } from "./init-sql.ts";
import { OVERLAP_END } from "./plan-account.ts";
import type { ApplicationReferences } from "./references.ts";

type ApplicationSyncOptions = Omit<InitSqlOptions, "references"> & SiteRoleOption & {
  readonly root: Pick<RootPasswordRotation, "hasStartedRotation" | "openSession">;
  readonly references: Pick<ApplicationReferences, keyof ApplicationReferences>;
};

const SYNC_INTERVAL_MS = 10_000;
/** A failure shortly after a change is usually a Role that is not in effect yet. */
const QUICK_RETRY_MS = 500;
const QUICK_RETRIES = 2;
/** These limits keep the report within the size limit of a Pod's annotations. */
const MAX_MESSAGES = 40;
const MAX_MESSAGE_LENGTH = 500;
const MAX_REPAIRS = 10;

export class ApplicationSync implements Task {
  readonly name = "applications";
  readonly retryMs = 2_000;
  readonly #options: ApplicationSyncOptions;
  readonly #initSql: InitSqlRunner;
  readonly #failure = new ConsecutiveFailureCounter(
    "applying Databases and Users",
    "Check that the operator is running and that root can log in",
  );
  /** The revision to apply. Undefined while this agent has nothing to apply. */
  #announced: string | undefined;
  /** Counts the times that this agent stopped acting, so that a late result can be ignored. */
  #term = 0;
  #role: SiteRole | undefined;
  #quickRetries = 0;
  #verified: ApplicationsReport | undefined;

  constructor(options: ApplicationSyncOptions) {
    this.#options = options;
    this.#initSql = new InitSqlRunner(options);
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  get report(): InstanceReportTaskFields {
    return { applications: this.#verified };
  }

  poll(input: Pick<TaskInput, "actsForGroup" | "cluster">, scheduler: TaskScheduler): void {
    const { actsForGroup, cluster } = input;
    const mayAct = actsForGroup && this.#options.root.hasStartedRotation &&
      cluster?.paused === false && !cluster.deleting;
    const announced = mayAct ? cluster.applicationsRevision : undefined;
    const role = siteRoleOf(this.#options);
    if (announced !== this.#announced || role !== this.#role) {
      scheduler.hurry();
      this.#quickRetries = QUICK_RETRIES;
    }
    this.#announced = announced;
    this.#role = role;
    if (announced !== undefined && cluster !== undefined) {
      return scheduler.startIfDue(() => this.#round(cluster.uid));
    }
    this.#term++;
    this.#verified = undefined;
    this.#failure.succeeded();
  }

  async #round(clusterUid: string): Promise<number> {
    const [term, before] = [this.#term, this.#verified];
    try {
      const wanted = await this.#options.references.readWanted(clusterUid);
      const result = await this.#apply(wanted);
      if (term !== this.#term) return 0;
      this.#verified = buildReport(wanted, result, {
        before,
        time: formatTime(this.#options.clock.now()),
      });
      if (result.lockFailure === undefined) this.#failure.succeeded();
      else this.#failure.failed(new Error(result.lockFailure));
      const isPending = this.#verified.problems.some(({ reason }) => reason === "Pending");
      return isPending && this.#quickRetries-- > 0 ? QUICK_RETRY_MS : SYNC_INTERVAL_MS;
    } catch (error) {
      this.#verified = undefined;
      if (this.#quickRetries-- > 0) return QUICK_RETRY_MS;
      this.#failure.failed(error);
      throw error;
    }
  }

  async #apply(wanted: WantedApplications): Promise<PassResult> {
    const session = await this.#options.root.openSession();
    try {
      return await applyApplications(wanted, {
        ...this.#options,
        session,
        initSql: this.#initSql,
        verifiedRevision: this.#verified?.revision,
      });
    } finally {
      session.close();
    }
  }
}

/** Pure. A change counts as a repair if the previous report had verified the same entry. */
export function buildReport(
  { databases, revision, users }: WantedApplications,
  { changes, problems }: Pick<PassResult, "changes" | "problems">,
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
    problems: groupProblems(problems),
    repairs: [...older, ...repairs].slice(-MAX_REPAIRS),
  };
}

function groupProblems(
  problems: ReadonlyMap<string, ApplicationProblem>,
): ApplicationsReport["problems"] {
  const groups = new Map<string, ApplicationsReport["problems"][number]>();
  for (const [uid, { message: full, reason }] of problems) {
    const short = full.slice(0, MAX_MESSAGE_LENGTH);
    const message = groups.size < MAX_MESSAGES || groups.has(reason + short)
      ? short
      : "The details are omitted until the other Databases and Users have fewer problems";
    const group = groups.get(reason + message) ?? { uids: [], reason, message };
    group.uids.push(uid);
    groups.set(reason + message, group);
  }
  return [...groups.values()];
}
