// One history while it runs: the Cluster, its storage, the application, and what the test has
// recorded about them.

import { spawn } from "node:child_process";
import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import mysql, { type Connection } from "mysql2/promise";
import { inNamespace } from "../../../fixtures/kubernetes/network.ts";
import type { FaultProxy, StorageFault } from "../../../fixtures/objectstore/fault-proxy.ts";
import type { ClusterStatus } from "../../../src/api/cluster/status.ts";
import { AGENT_PORT, MYSQL_PORT } from "../../../src/api/agent/pod-paths.ts";
import { type Database, getCluster, getPods, primaryOf, sql, waitUntilRight } from "../database.ts";
import { kubectl } from "../kubectl.ts";
import { stdioOf } from "../relay.ts";
import { waitFor } from "../wait.ts";
import { Client, LOGIN } from "./client.ts";
import { namesOf } from "./contents.ts";
import { Ledger } from "./ledger.ts";
import type { Past, Period, StoredBackup, StoredSnapshot } from "./targets.ts";
import { tick } from "./writes.ts";

export const ARCHIVE_INTERVAL_SECONDS = 1;
export const STEP_TIMEOUT_MS = 360_000;
const TICK_MS = 200;
const POLL_MS = 500;
const WINDOW_POLL_MS = 2000;
/** A new primary enables its events within 15 s. */
const EVENTS_TIMEOUT_MS = 60_000;
const HARMLESS = [
  "SingleMember",
  "EvenMembers",
  "MembersNotSpread",
  "NoBackup",
  "ArchiveLate",
  "BlockingClientsClosed", // the careless clients hold locks during faults
  "ShutdownKilled", // faults delete Pods by force
  "VolumeSpaceLow", // Restores that keep the previous data can fill most of the small volumes
];
const EVENT_RECORD_SQL =
  "SELECT attributes->>'$.tags.operator_events_off' FROM mysql_innodb_cluster_metadata.clusters";

/** The fields that a Backup and spec.archive have in common. */
export type Place = {
  readonly storageProvider: object;
  readonly encryptionKeySecret?: { readonly name: string };
};

export type HistoryOptions = {
  readonly database: Database;
  readonly members: number;
  readonly proxy: FaultProxy;
  readonly places: { readonly backups: Place; readonly archive: Place };
};

export class History implements Past {
  readonly database: Database;
  readonly proxy: FaultProxy;
  readonly places: HistoryOptions["places"];
  readonly ledger = new Ledger();
  readonly client: Client;
  readonly windows: Period[] = [];
  readonly outages: Period[] = [];
  readonly unbroken: Period[] = [];
  /** What happened, with times, for the report of a failure. */
  readonly trace: string[] = [];
  /** What earlier steps have set up, checked again after every step. */
  readonly lastingChecks: (() => Promise<void>)[] = [];
  backups: StoredBackup[] = [];
  snapshots: StoredSnapshot[] = [];
  members: number;
  /** The Pod that last joined with an empty volume. */
  newMember: string | undefined;
  /** The time up to which the archive was last seen to be complete. */
  archivedAt = 0;
  /** When the last Restore completed. */
  restoredAt: number | undefined;
  #failingSince: number | undefined;
  #isWriting = false;
  #isWatching = false;
  #load: Promise<void> = Promise.resolve();
  #loadError: unknown;

  constructor({ database, members, places, proxy }: HistoryOptions) {
    this.database = database;
    this.members = members;
    this.places = places;
    this.proxy = proxy;
    this.client = new Client(this.ledger, () => connectToPrimary(database));
  }

  get pods(): string[] {
    return Array.from({ length: this.members }, (_, ordinal) => `${this.database.name}-${ordinal}`);
  }

  get wasRestored(): boolean {
    return this.restoredAt !== undefined;
  }

  get storageFails(): boolean {
    return this.#failingSince !== undefined;
  }

  note(text: string): void {
    const line = `${new Date().toISOString()} ${text}`;
    this.trace.push(line);
    if (process.env["HISTORY_TRACE"] === "1") {
      process.stderr.write(`${this.database.namespace} ${line}\n`);
    }
  }

  /** Starts the load that runs during all operations, and the watch of the recovery window. */
  start(): void {
    this.#isWriting = true;
    this.#isWatching = true;
    this.#load = this.#writeTicks().catch((error: unknown) => void (this.#loadError = error));
    void this.#watchWindow();
  }

  async stopLoad(): Promise<void> {
    this.#isWriting = false;
    await this.#load;
    if (this.#loadError !== undefined) throw this.#loadError;
  }

  close(): void {
    this.#isWriting = false;
    this.#isWatching = false;
    this.client.close();
  }

  /** Waits for a healthy Cluster. Resolves to how its primary differs from the ledger. */
  async settle(): Promise<string[]> {
    await waitUntilRight(this.database, this.members, STEP_TIMEOUT_MS);
    if (this.#loadError !== undefined) throw this.#loadError;
    const end = Date.now() + EVENTS_TIMEOUT_MS;
    for (;;) {
      const differences = await this.client.compare();
      const isPending = differences.every((line) => line.startsWith("event "));
      if (differences.length === 0 || !isPending || Date.now() > end) return differences;
      await pause(POLL_MS);
    }
  }

  /** A healthy Cluster has no lasting warning but about its size and its backups. */
  async waitForNoAlarm(): Promise<void> {
    await waitFor("a status without alarms", EVENTS_TIMEOUT_MS, async () => {
      const { warnings = [] } = (await getCluster(this.database)).status as ClusterStatus;
      const alarms = warnings.filter(({ reason }) => !HARMLESS.includes(reason));
      return alarms.length === 0 || JSON.stringify(alarms);
    });
  }

  failStorage(fault: StorageFault): void {
    this.#failingSince = Date.now();
    this.proxy.fail(fault);
  }

  async recoverStorage(): Promise<void> {
    this.outages.push({ from: this.#failingSince ?? Date.now(), to: Date.now() });
    this.#failingSince = undefined;
    this.proxy.recover();
    await this.waitForArchive();
  }

  /** Waits until the primary's metric says that everything up to now is archived. */
  async waitForArchive(): Promise<void> {
    const { database } = this;
    const now = Date.now();
    await waitFor("the archive to catch up", STEP_TIMEOUT_MS, async () => {
      const pod = `/api/v1/namespaces/${database.namespace}/pods/${await primaryOf(database)}`;
      const metrics = await kubectl(["get", "--raw", `${pod}:${AGENT_PORT}/proxy/metrics`]);
      const seconds = /^mysql_agent_archived_until_seconds\S* (\S+)$/m.exec(metrics)?.[1];
      return Number(seconds) * 1000 >= now || `it is at ${seconds}, not at ${now / 1000}`;
    }, 1000);
    this.archivedAt = now;
    const from = Math.max(this.restoredAt ?? 0, ...this.outages.map(({ to }) => to));
    this.unbroken.push({ from, to: now });
  }

  /** Waits until the primary's agent has seen the ledger's events, also after a change of primary. */
  async waitForEventRecord(): Promise<void> {
    const { database, ledger: { contents } } = this;
    await waitFor("the agent's record of disabled events", EVENTS_TIMEOUT_MS, async () => {
      const [record = ""] = await sql(database, await primaryOf(database), EVENT_RECORD_SQL);
      const isRecorded = (event: string): boolean =>
        record.includes(`.${event}"`) === (contents.get(`event ${event}`) === "DISABLED");
      return record !== "NULL" && namesOf(contents, "event").every(isRecorded) || record;
    });
  }

  async #writeTicks(): Promise<void> {
    while (this.#isWriting) {
      await this.client.write("tick", tick); // one that fails is not in the ledger
      await pause(TICK_MS);
    }
  }

  async #watchWindow(): Promise<void> {
    let last = "";
    while (this.#isWatching) {
      const cluster = await getCluster(this.database).catch(() => undefined); // the next poll reads it
      const window = (cluster?.status as ClusterStatus | undefined)?.recoveryWindow;
      if (window !== undefined && JSON.stringify(window) !== last) {
        last = JSON.stringify(window);
        const { earliest, epoch, latest } = window;
        this.note(`  window of ${epoch}: ${earliest ?? "no backup"} to ${latest}`);
        if (earliest) this.windows.push({ from: Date.parse(earliest), to: Date.parse(latest) });
      }
      await pause(WINDOW_POLL_MS);
    }
  }
}

/** The command prefix that enters the network from which Pods are reached. */
export function controlPlaneNetwork(): string[] {
  return inNamespace(`${process.env["PREFIX"] ?? "mo"}-cp`);
}

/** Unlike the shared connections of ../mysql.ts, it keeps its session and never reconnects. */
export async function connectToPrimary(database: Database, login = LOGIN): Promise<Connection> {
  const primary = await primaryOf(database);
  const pod = (await getPods(database)).find(({ metadata }) => metadata.name === primary);
  if (pod?.status.podIP === undefined) throw new Error(`${primary} has no address`);
  const address = `TCP:${pod.status.podIP}:${MYSQL_PORT},connect-timeout=5`;
  const [file = "", ...args] = [...controlPlaneNetwork(), "socat", "-", address];
  const child = spawn(file, args, { stdio: ["pipe", "pipe", "ignore"] });
  child.on("error", () => child.stdout.destroy());
  const stream = stdioOf(child);
  const options = { ...login, stream, ssl: { rejectUnauthorized: false } };
  return await mysql.createConnection({ ...options, multipleStatements: true })
    .catch((error: unknown) => {
      child.kill();
      throw error;
    });
}
