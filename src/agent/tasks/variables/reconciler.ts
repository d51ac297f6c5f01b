// Owns the local server's variables, except those for fencing, elections and the event scheduler. It
// reads them once, lets plan-variables.ts decide, sets those that differ, and reads them again.

import type { Finding } from "../../../api/agent/findings.ts";
import { hashLiveGroupSettings } from "../../../api/agent/group-settings.ts";
import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { describeError } from "../../../base/errors.ts";
import { acquireAgentTaskLock, waitForBinaryLogMutex } from "../../../mysql/binlog/binary-logs.ts";
import { withoutReserve } from "../../../mysql/config/connection-limits.ts";
import { isCollectionPersisted } from "../../../mysql/config/garbage-collection.ts";
import { parseOptionValues } from "../../../mysql/config/live-variables.ts";
import { describeOverriddenVariables } from "../../../mysql/config/overrides.ts";
import {
  readVariablesWithOrigins,
  type VariableWithOrigin,
} from "../../../mysql/config/variable-origins.ts";
import {
  hasErrno,
  isConnectionLimitError,
  isMysqlAccessError,
  type Session,
  sqlErrno,
  TOO_MANY_USER_CONNECTIONS,
} from "../../../mysql/session.ts";
import { isOnline, isPrimary } from "../../decide/facts.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import type {
  MemoryAndVolumeLimits,
  MemoryAndVolumeLimitsObserver,
} from "../limits/granted-resources.ts";
import {
  type RunResult,
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";
import type { WriteLimitObserver } from "../write-limit/observer.ts";
import { ConnectionReserve, type ConnectionReserveOptions } from "./connection-reserve.ts";
import { LiveSettings, type LiveSettingsOptions } from "./live-settings.ts";
import {
  BINLOG_SIZE_VARIABLE,
  parsePersistedSizeLimit,
  type PodSizingFacts,
} from "./plan-sizes.ts";
import {
  type GroupReplicationSettings,
  planVariables,
  type VariableFacts,
  type VariableTarget,
} from "./plan-variables.ts";
import { ServerSizer, type ServerSizerOptions } from "./server-sizer.ts";

type ReconcilerOptions =
  & ConnectionReserveOptions
  & LiveSettingsOptions
  & ServerSizerOptions
  & SiteRoleOption
  & {
    readonly local: Pick<LocalServerObserver, "session" | "withSession">;
    readonly resources: Pick<MemoryAndVolumeLimitsObserver, "current" | "run">;
    readonly writeLimit?: Pick<WriteLimitObserver, "current">;
    readonly readMyCnf: () => Promise<string>;
    readonly slowLogFile: string;
  };
type Variables = readonly VariableWithOrigin[];

/** While no input changes, the runs in between only check the connections. */
const READ_INTERVAL_MS = 15_000;
const MAX_REPORTED_OVERRIDES = 10;
/** An unknown or read-only variable, or a wrong value or type. */
const REJECTED_VALUE_ERRNOS = [1193, 1210, 1229, 1231, 1232, 1238, 1292];

export class VariableReconciler implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "variables",
    runsOn: "any",
    whilePaused: "observe",
    writes: [
      "server variables: settings, sizes, spec.groupReplication, the write limit, the slow log and the connection reserve",
      "my.cnf and mysqld's start options",
    ],
    intervalMs: 2_000,
    activity: "setting server variables",
    remedy: {
      when: hasErrno(REJECTED_VALUE_ERRNOS),
      text: "Correct the value in the spec, or request a rolling restart",
    },
    testedBy: "contract/tuning.test.ts",
  };

  readonly #options: ReconcilerOptions;
  readonly #reserve: ConnectionReserve;
  readonly #live: LiveSettings;
  readonly #sizer: ServerSizer;
  /** Set if the last read found nothing to do. A new session may lead to a restarted server. */
  #settled: { readonly key: string; readonly session: unknown; readonly until: number } | undefined;
  #findings: readonly Finding[] = [];
  #overrides: readonly Finding[] = [];
  #groupSettingsBy: string | undefined;
  #suspected = { messages: [] as readonly string[], at: 0 };

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    this.#reserve = new ConnectionReserve(options);
    this.#live = new LiveSettings(options);
    this.#sizer = new ServerSizer(options);
  }

  get findings(): readonly Finding[] {
    return [
      ...this.#sizer.findings,
      ...this.#findings,
      ...this.#reserve.findings,
      ...this.#overrides,
    ];
  }

  get report(): InstanceReportTaskFields {
    return {
      ...this.#live.report,
      sizing: this.#sizer.sizing,
      groupSettingsBy: this.#groupSettingsBy,
    };
  }

  /** In a new Pod, writes the options for mysqld's first start. Never throws. */
  async prepareFirstStart(): Promise<void> {
    try {
      if (!this.#sizer.isUnprepared) return;
      await this.#options.resources.run();
      await this.#sizer.writeStartOptions(await this.#readPod(undefined));
    } catch (error) {
      this.#options.log.warn("cannot size mysqld before its start", { err: describeError(error) });
    }
  }

  /** MySQL Shell overwrites the transaction size limit during a join, so the membership counts. */
  rerunKey(view: TaskView): string {
    const { pending, resources } = this.#options;
    const { local, mayWrite, spec } = view;
    return JSON.stringify([
      local.server,
      mayWrite,
      this.#groupSettings(view),
      this.#writeLimit(view),
      spec?.logs,
      resources.current,
      pending.current?.by,
    ]);
  }

  async run(view: TaskView): Promise<RunResult> {
    const { clock, local: { session } } = this.#options;
    const { local, mayWrite } = view;
    if (local.server === "down") this.#sizer.sizing = undefined;
    if (local.server === "up" || isConnectionLimitError(local.errno)) {
      await this.#reserve.adjust(mayWrite);
    }
    const [key, last] = [this.rerunKey(view), this.#settled];
    if (last?.key !== key || last.session !== session || clock.monotonic() >= last.until) {
      this.#settled = undefined;
      const pod = await this.#readPod(view.spec);
      let settled;
      try {
        const isSettled = session === undefined || await this.#reconcile(session, view, pod);
        if (isSettled) settled = { key, session, until: clock.monotonic() + READ_INTERVAL_MS };
      } finally {
        await this.#sizer.writeStartOptions(pod);
      }
      this.#settled = settled;
    }
    if (session === undefined) return this.#reserve.original ? { skippedForMs: 0 } : "skipped";
    return this.#reserve.original ? 0 : undefined;
  }

  /** MySQL rejects changes of its group_replication variables while the member joins or leaves. */
  isExpected(_: unknown, { local }: TaskView): boolean {
    return local.server === "up" && !isOnline(local.member);
  }

  async #readPod(spec: ClusterSpec | undefined): Promise<PodSizingFacts & MemoryAndVolumeLimits> {
    const { readMyCnf, resources, volume } = this.#options;
    const { messageCacheSize } = spec?.groupReplication ?? {};
    const persisted = await volume.persistedVariables();
    return {
      ...resources.current,
      options: parseOptionValues(await readMyCnf()),
      messageCacheSize,
      hasPreemptiveCollection: isCollectionPersisted(persisted),
      transactionSizeLimit: spec ? this.#sizeLimit(spec) : parsePersistedSizeLimit(persisted),
    };
  }

  /** A standby must accept every transaction that its source has committed. */
  #sizeLimit({ groupReplication }: ClusterSpec): number | undefined {
    return siteRoleOf(this.#options) === "standby" ? 0 : groupReplication?.transactionSizeLimit;
  }

  #groupSettings({ local, spec }: TaskView): GroupReplicationSettings | undefined {
    if (!spec?.groupReplication || local.server !== "up" || !isOnline(local.member)) {
      return undefined;
    }
    // The spec's limit is the same for all members, each of which must hold the transaction.
    const memoryLimit = quantityValue(spec.resources?.server?.limits?.["memory"] ?? 0) || undefined;
    return { ...spec.groupReplication, transactionSizeLimit: this.#sizeLimit(spec), memoryLimit };
  }

  #writeLimit({ local }: TaskView): Pick<VariableFacts, "isPrimary" | "writeLimit"> | undefined {
    const writeLimit = this.#options.writeLimit?.current;
    return writeLimit &&
      { writeLimit, isPrimary: local.server === "up" && isPrimary(local.member) };
  }

  /** Returns true if there was nothing to do. */
  async #reconcile(
    session: Session,
    view: TaskView,
    pod: PodSizingFacts & MemoryAndVolumeLimits,
  ): Promise<boolean> {
    const { slowLogFile: file } = this.#options;
    const variables = withoutReserve(
      await readVariablesWithOrigins(session),
      this.#reserve.original,
    );
    const hasStableOverrides = this.#noteOverrides(variables, view);
    const { isSettled, sizes } = await this.#sizer.plan(session, variables, pod);
    const group = this.#groupSettings(view);
    const { changes, findings } = planVariables({
      variables: new Map(variables.map((one) => [one.name, one])),
      options: pod.options,
      group,
      ...this.#writeLimit(view),
      isPaused: !view.mayWrite,
      slowLog: view.spec &&
        { file, thresholdSeconds: view.spec.logs?.slowQueries?.thresholdSeconds },
      sizes,
    });
    this.#findings = findings;
    if (group && view.spec && !changes.some(({ name }) => name.startsWith("group_replication_"))) {
      this.#groupSettingsBy = hashLiveGroupSettings(view.spec.groupReplication);
    }
    if (!view.mayWrite) {
      for (const change of changes) if (change.source === "catch-up") await this.#set(change);
      return hasStableOverrides;
    }
    const due = this.#live.findDue(pod.approvedConfig);
    // One rejected value must not hold up the others. Only the group's settings are independent of my.cnf.
    const errors: unknown[] = [];
    const independent = ["spec.groupReplication", "catch-up"];
    for (const change of changes.filter(({ source }) => !due || independent.includes(source))) {
      await this.#set(change).catch((error) => errors.push(error));
    }
    if (due !== undefined) {
      const automatic = await this.#sizer.sizesFor(variables, {
        ...pod,
        options: parseOptionValues(due.wanted),
      });
      const isApproved = due.by === pod.approvedConfig;
      await this.#write(
        isApproved ? due.names : [],
        (own) => this.#live.advance(own, { ...due, variables, automatic }, isApproved),
      ).catch((error: unknown) => {
        if (!isMysqlAccessError(error) && sqlErrno(error) !== TOO_MANY_USER_CONNECTIONS) {
          throw error;
        }
        this.#live.requireRestart(due);
      });
      return false; // the plan is for the previous my.cnf
    }
    if (errors.length > 0) throw errors[0];
    return changes.length === 0 && isSettled && hasStableOverrides;
  }

  async #set(change: VariableTarget): Promise<void> {
    const { name, source, value } = change;
    // Any other persisted value would override a later change of my.cnf.
    const scope = source === "spec.groupReplication" ? "PERSIST" : "GLOBAL";
    await this.#write(
      [name],
      (session) =>
        value === undefined
          ? session.query(`SET ${scope} ${name} = DEFAULT`)
          : session.query(`SET ${scope} ${name} = ?`, [value]),
    );
    this.#options.log.info("server variable set", change);
  }

  /** Uses a session of its own, because a SET may block on disk I/O. */
  async #write(
    names: readonly string[],
    work: (session: Session) => Promise<unknown>,
  ): Promise<void> {
    await this.#options.local.withSession(async (session) => {
      await acquireAgentTaskLock(session, "sizes");
      if (names.includes(BINLOG_SIZE_VARIABLE)) await waitForBinaryLogMutex(session);
      await this.#reserve.makeWayFor(session, names);
      await work(session);
    });
  }

  /** Reports an override only if it lasts, because MySQL Shell sets some variables briefly. */
  #noteOverrides(variables: Variables, { isSteady }: TaskView): boolean {
    const { clock, pending: { current: files } } = this.#options;
    if (files === undefined) return true;
    const messages = describeOverriddenVariables({
      user: {},
      ...files,
      variables,
      agentUser: AGENT_USER,
      mayBootstrap: !isSteady,
    });
    const isNew = messages.some((one) => !this.#suspected.messages.includes(one));
    this.#suspected = { messages, at: isNew ? clock.monotonic() : this.#suspected.at };
    const ageMs = clock.monotonic() - this.#suspected.at;
    if (messages.length > 0 && ageMs < VariableReconciler.declaration.intervalMs) return false;
    this.#overrides = messages.slice(0, MAX_REPORTED_OVERRIDES).map((message) => ({
      reason: "SettingOverridden",
      message,
    }));
    return true;
  }
}
