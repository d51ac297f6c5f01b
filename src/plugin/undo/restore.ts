// `kubectl mysql undo` without --apply: checks the target, and restores into a copy or in place.

import { z } from "zod";
import { PERMANENT_FAILURE_EXIT_CODE } from "../../api/agent/pod-paths.ts";
import type { Backup } from "../../api/backup/backup.ts";
import { parseRecoveryPoint, type RecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { Restore } from "../../api/backup/restore.ts";
import { describeSnapshotRefusal } from "../../api/backup/volume-snapshot.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { explainCondition } from "../../api/cluster/explain.ts";
import { SYSTEM_SCHEMAS } from "../../api/cluster/source-scope.ts";
import type { ConditionType } from "../../api/conditions.ts";
import { RESTORE_ANNOTATION } from "../../api/labels.ts";
import { formatExactTime } from "../../base/clock.ts";
import { parseJson } from "../../base/json.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import type { PluginCommandResult } from "../cli/command.ts";
import { findLackOfConsent } from "../cli/terminal.ts";
import { getCluster } from "../cluster-commands.ts";
import { KubectlError } from "../kubectl.ts";
import {
  createJob,
  deleteJob,
  isBeyondArchive,
  observeJob,
  optional,
  poll,
  queryPrimary,
  readExecutedGtids,
  type UndoIo,
  waitForNextUpload,
} from "../archive/io.ts";
import { renderCopy, renderInPlaceRestore } from "./plan.ts";
import { isInRecoveryWindow, type UndoFlags, type UndoTarget } from "./request.ts";
import { findSnapshot } from "./snapshot.ts";

type Request = {
  readonly cluster: Cluster;
  readonly target: UndoTarget;
  readonly flags: UndoFlags;
  /** The check tries this snapshot Backup first, as the operator does for a copy. */
  readonly snapshot?: Backup;
};

/** An impossible target fails early, whereas a possible one makes the Job read all of its logs. */
const CHECK_TIMEOUT_MS = 60_000;
const MAX_LISTED_TABLES = 10;
const DRY_RUN = { text: "Dry run: nothing was created.\n" };
const pointLineSchema = z.object({ point: z.string() });

/** @throws KubectlError */
export async function restoreCopy(io: UndoIo, request: Request): Promise<PluginCommandResult> {
  const { cluster, flags, target } = request;
  const { name, namespace } = cluster.metadata;
  const copy = flags.into ?? `${name}-undo`;
  const scope = `-n ${namespace}`;
  if (optional(() => getCluster(io.kubectl, copy))) {
    throw new KubectlError(
      `Cluster ${copy} already exists: give the copy another name with --into NAME`,
    );
  }
  // The recovery window counts only uploads.
  const point = isInRecoveryWindow(cluster, target) ? undefined : await checkTarget(io, {
    ...request,
    snapshot: await findSnapshot(io, { cluster, until: target.until }),
  });
  io.progress(
    `${name} keeps running. The new Cluster ${copy} gets ${describeTarget(target, point)}`,
  );
  if (flags["dry-run"]) return DRY_RUN;
  const created = create(io, renderCopy(cluster, target.until, copy));
  const steps = [
    ...flags.follow ? [] : [`Follow it:  kubectl mysql ${scope} status ${copy} --watch`],
    `Read it:    kubectl mysql ${scope} connect ${copy}`,
    `Delete it:  kubectl delete ${scope} mysqlcluster ${copy}`,
    `To revert a mistake in ${name} itself: kubectl mysql ${scope} undo ${name} GTIDS --apply\n`,
  ].join("\n");
  const result = flags.follow ? await follow(io, created) : { text: "" };
  return result.code
    ? {
      ...result,
      text: `${result.text}Delete the copy: kubectl delete ${scope} mysqlcluster ${copy}\n`,
    }
    : { text: result.text + steps };
}

/** @throws KubectlError */
export async function restoreInPlace(io: UndoIo, request: Request): Promise<PluginCommandResult> {
  const { cluster, flags, target } = request;
  const { name, namespace } = cluster.metadata;
  const isPreviewed = !flags.yes || flags["dry-run"];
  const point = isPreviewed || !isInRecoveryWindow(cluster, target)
    ? await checkTarget(io, request)
    : undefined;
  const summary = [
    `Cluster ${namespace}/${name} gets ${describeTarget(target, point)}`,
    "All members stop, and all later writes to all databases are discarded.",
    ...isPreviewed && point && optional(() => describeLaterWrites(io, cluster, point)) || [],
  ].join("\n");
  const preview =
    `${summary}\nTo keep the later writes, undo the mistake's GTIDs with --apply instead.`;
  if (flags["dry-run"]) return { text: `${preview}\n${DRY_RUN.text}` };
  if (isPreviewed) io.print(`${preview}\n`);
  else io.progress(summary);
  const lack = await findLackOfConsent(flags.yes, io.confirm, "Discard these writes?");
  if (lack !== undefined) return { text: `${lack}\n`, code: 1 };
  if (isPreviewed && !hasSameHistory(cluster, getCluster(io.kubectl, name))) {
    throw new KubectlError(
      `Cluster ${name} was restored, recovered or recreated meanwhile, so the summary is ` +
        "outdated. Nothing was changed: repeat the command.",
    );
  }
  const created = create(io, renderInPlaceRestore(cluster, target.until));
  return flags.follow
    ? await follow(io, created)
    : { text: `Follow it with kubectl get mysqlrestores -n ${namespace}\n` };
}

function hasSameHistory({ metadata, status }: Cluster, now: Cluster): boolean {
  const epoch = status?.recoveryWindow?.epoch;
  return metadata.uid === now.metadata.uid &&
    metadata.annotations?.[RESTORE_ANNOTATION] === now.metadata.annotations?.[RESTORE_ANNOTATION] &&
    (epoch === undefined || epoch === now.status?.recoveryWindow?.epoch);
}

/** Returns KIND/NAME. The kind's resource is spelled out, because other operators share the kinds. */
function create({ kubectl, print }: UndoIo, object: object): string {
  const text = kubectl.run(["create", "--filename=-"], JSON.stringify(object));
  print(text);
  const kind = String(Reflect.get(object, "kind")).toLowerCase();
  return `mysql${kind}s.mysql.oracle.com/${/\/(\S+)/.exec(text)?.[1]}`;
}

function describeTarget({ until }: UndoTarget, point: RecoveryPoint | undefined): string {
  const data = until.time === undefined
    ? `the data from just before\n${until.gtid}${point ? `, as of ${point.time}` : ""}`
    : `the data as of ${formatExactTime(Date.parse(until.time))}`;
  return `${data}.${describeWarning(point)}`;
}

const describeWarning = (point: RecoveryPoint | undefined): string =>
  point?.warning ? `\nWarning: ${point.warning}.` : "";

/** MySQL knows a table's update time only to the second, and forgets it at a restart. */
function describeLaterWrites(
  io: UndoIo,
  cluster: Cluster,
  { gtidExecuted, time }: RecoveryPoint,
): string[] {
  const since = `FROM_UNIXTIME(${Math.floor(Date.parse(time) / 1000)})`;
  const tables = queryPrimary(
    io,
    cluster,
    `SET information_schema_stats_expiry = 0, max_execution_time = 10000;
    SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) FROM information_schema.TABLES
      WHERE TABLE_SCHEMA NOT IN ('${SYSTEM_SCHEMAS.join("', '")}')
        AND TABLE_SCHEMA NOT LIKE 'mysql_innodb_cluster_metadata%'
        AND (CREATE_TIME > ${since} OR UPDATE_TIME > ${since})
      ORDER BY CREATE_TIME DESC`,
  );
  const more = tables.length - MAX_LISTED_TABLES;
  const { name, namespace } = cluster.metadata;
  return [
    ...gtidExecuted
      ? [
        `Transactions to discard so far: ${
          readExecutedGtids(io, cluster).minus(new GtidSet(gtidExecuted)).size
        }`,
      ]
      : [],
    ...tables.length > 0 ? ["The tables that were created or changed since then include:"] : [],
    ...tables.slice(0, MAX_LISTED_TABLES).map((table) => `  ${table}`),
    ...more > 0 ? [`  and ${more} more`] : [],
    "MySQL forgets at a restart which tables were changed. The archive has the full list:",
    `  kubectl mysql -n ${namespace} changes ${name} --since ${time} --all`,
  ];
}

class Refusal extends KubectlError {
  readonly isBeyondArchive: boolean;

  constructor(log: string, failure: string | undefined) {
    super(`The target cannot be restored: ${failure}.\nNothing was created.`);
    this.isBeyondArchive = isBeyondArchive(log);
  }
}

/** @throws KubectlError if the archive cannot reach the target, or a named transaction precedes it */
async function checkTarget(io: UndoIo, request: Request): Promise<RecoveryPoint | undefined> {
  const { cluster, target: { gtids, until: { gtid } } } = request;
  const mayArrive = (): boolean =>
    gtid === undefined ||
    optional(() => readExecutedGtids(io, cluster).contains(new GtidSet(gtid))) !== false;
  let result = await runCheck(io, request);
  if (result instanceof Refusal && result.isBeyondArchive && mayArrive()) {
    await waitForNextUpload(io, cluster);
    result = await runCheck(io, request);
  }
  if (result instanceof Refusal) {
    const { flags, target: { until } } = request;
    const mayHelp = flags["in-place"] && !result.isBeyondArchive;
    const snapshot = mayHelp ? await findSnapshot(io, { cluster, until }) : undefined;
    if (snapshot === undefined) throw result;
    throw new KubectlError(
      `${result.message}\n${describeSnapshotRefusal(snapshot.metadata.name)}\n` +
        "Without --in-place, this command creates such a Cluster.",
    );
  }
  if (gtids === undefined || gtids.size === 1) return result;
  // A primary can commit concurrent transactions out of GTID order.
  if (result?.gtidExecuted === undefined) {
    io.progress(
      "Warning: if these transactions were concurrent, the restored data may contain some of them. " +
        `To be sure, give only the earliest: kubectl mysql changes ${cluster.metadata.name} -o json shows it as "gtid"`,
    );
    return result;
  }
  const kept = gtids.intersect(new GtidSet(result.gtidExecuted));
  if (kept.size > 0) {
    throw new KubectlError(
      `The restored data would contain ${kept}, committed before ${gtid}.\n` +
        `Repeat the command with ${kept}.\nNothing was created.`,
    );
  }
  return result;
}

/**
 * Returns the point, or why it cannot be reached. A check that cannot run refuses nothing, because
 * the restore repeats it, and needs no permission for Jobs.
 */
async function runCheck(
  io: UndoIo,
  { cluster, snapshot, target: { until } }: Request,
): Promise<RecoveryPoint | Refusal | undefined> {
  const { clock, jobs, kubectl, progress } = io;
  const skip = (cause: string): undefined =>
    void progress(`The target is not checked until the restore starts: ${cause}`);
  let cleanUp = (): void => {};
  try {
    const rendered = jobs.renderTargetCheckJob(
      cluster,
      kubectl.get("statefulset", cluster.metadata.name),
      { snapshot, until },
    );
    if (rendered === undefined) return skip("the Cluster's spec is invalid");
    const job = createJob(io, rendered);
    io.onInterrupt(cleanUp = () => optional(() => deleteJob(io, job)));
    progress("Checking the target in the archive");
    const deadline = clock.monotonic() + CHECK_TIMEOUT_MS;
    const { exitCode, failure, log, obstacle, state } = await poll(io, () => {
      const seen = observeJob(io, job);
      return seen.state !== "running" || clock.monotonic() > deadline ? seen : undefined;
    });
    if (exitCode === PERMANENT_FAILURE_EXIT_CODE) return new Refusal(log, failure);
    if (state !== "succeeded") return skip(failure ?? obstacle ?? "the check takes over a minute");
    return parseRecoveryPoint(
      log.split("\n").map((line) => pointLineSchema.safeParse(parseJson(line)).data?.point)
        .findLast(Boolean),
    );
  } catch (error) {
    if (error instanceof KubectlError) return skip(error.message);
    throw error;
  } finally {
    cleanUp();
  }
}

/** Waits until a new Cluster is ready or a Restore is complete, or either needs the user. */
function follow(io: UndoIo, object: string): Promise<PluginCommandResult> {
  io.onInterrupt(() => io.progress(`The restore continues. To cancel it, delete ${object}`));
  return poll(io, () => {
    const { status } = io.kubectl.get<Cluster | Restore>(object);
    const { conditions = [], restoredTo } = status ?? {};
    const explain = ({ type }: { type: string }): string =>
      explainCondition(status as Cluster["status"], type as ConditionType);
    const findTrue = (...types: string[]) =>
      conditions.find(({ status, type }) => status === "True" && types.includes(type));
    const failed = findTrue("Failed", "Stalled");
    if (failed) return { text: `${failed.reason}: ${explain(failed)}\n`, code: 1 };
    if (findTrue("Ready", "Complete")) {
      return {
        text: `Restored to ${restoredTo?.time ?? "the target"}.${describeWarning(restoredTo)}\n`,
      };
    }
    const current = conditions.find(({ type }) => type === "Ready" || type === "Running");
    io.progress(current ? explain(current) : "Waiting for the operator");
    return undefined;
  });
}
