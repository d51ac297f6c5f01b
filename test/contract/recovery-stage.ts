// Archives, backs up and restores on real servers, with this checkout's programs or those of a release.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import {
  createMysqld,
  type Mysqld,
  type MysqldOptions,
  startMysqld,
} from "../../fixtures/mysqld/mod.ts";
import { ArchiveChecker } from "../../src/agent/tasks/archive/archive-checker.ts";
import { BinlogArchiver as LogArchive } from "../../src/agent/tasks/archive/archive.ts";
import { createBackup, type CreateBackupOptions } from "../../src/backup/create/create.ts";
import { replayLogs } from "../../src/backup/archive/replay.ts";
import { removeBackup } from "../../src/backup/remove.ts";
import { restoreBackup } from "../../src/backup/restore.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { REPLAY_MYSQLD_OPTIONS } from "../../src/controllers/jobs/restore-job.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import type { EncryptionKey } from "../../src/base/seal.ts";
import { waitFor } from "../e2e/wait.ts";
import { unpackReleasedSource } from "../releases.ts";
import { login, openTestSession } from "./mysql-session.ts";
import { ARCHIVE_SETTINGS, pollTask } from "../unit/agent/poll-task.ts";

export const ROOT = "db.main.0a1b2c3d";
export const EPOCH = "aaaaaaaa-0";
export const HISTORY = { bootstrap: { at: "2026-01-01T00:00:00Z", groupName: "aaaaaaaa-1111" } };
export const SCRATCH = {
  "plugin-load-add": "mysql_clone.so",
  "event-scheduler": "OFF",
  "skip-log-bin": "",
  "relay-log": "relay-bin",
  ...Object.fromEntries(REPLAY_MYSQLD_OPTIONS.map((setting) => setting.slice(2).split("="))),
};

/** The keys must match the names that the released source exports. */
export const CURRENT = { LogArchive, createBackup, restoreBackup, replayLogs, removeBackup };
const RELEASED_FILES = {
  "0.2.0": ["agent/act/archive", "backup/create", "backup/replay"],
  "0.3.0": ["agent/tasks/archive/archive", "backup/create/create", "backup/point-in-time/replay"],
  "0.4.0": ["agent/tasks/archive/archive", "backup/create/create", "backup/point-in-time/replay"],
  "0.5.0": ["agent/tasks/archive/archive", "backup/create/create", "backup/archive/replay"],
};

/** The same programs, unpacked from this checkout's history. */
export async function releasedPrograms(
  folder: string,
  release: keyof typeof RELEASED_FILES = "0.2.0",
): Promise<typeof CURRENT> {
  unpackReleasedSource(release, folder);
  const files = [...RELEASED_FILES[release], "backup/restore", "backup/remove"];
  const modules = await Promise.all(files.map((file) => import(`${folder}/src/${file}.ts`)));
  const programs = Object.assign({}, ...modules);
  if (release === "0.2.0") return programs;
  if (release !== "0.3.0") return { ...programs, LogArchive: programs.BinlogArchiver };
  class LogArchive extends programs.BinlogArchiver {
    #running: Promise<unknown> | undefined;
    look(archiveRole: string, cluster: object) {
      const startIfDue = (run: () => Promise<number>) =>
        this.#running ??= run().finally(() => this.#running = undefined);
      this.poll({ archiveRole, cluster }, { startIfDue, hurry() {} });
    }
  }
  return { ...programs, LogArchive };
}

/** Polls an archiver as the primary's agent does. Up to release 0.3.0, it has `look` for that. */
export function pollArchiver(archiver: LogArchive, history: object): void {
  const released = archiver as unknown as { look?: (role: string, history: object) => void };
  if (released.look !== undefined) released.look("primary", history);
  else pollTask(archiver, { archiveRole: "primary", cluster: history }, clock);
}

export async function executed(server: Mysqld): Promise<string> {
  return String((await server.query("SELECT @@gtid_executed s"))[0]?.s).replace(/\s/g, "");
}

/** Runs a statement. Resolves with its GTID, and with a whole second that lies between it and the next one. */
export async function write(server: Mysqld, sql: string): Promise<{ gtid: string; after: string }> {
  const before = await executed(server);
  await server.query(sql);
  const [row] = await server.query(
    `SELECT GTID_SUBTRACT('${await executed(server)}', '${before}') gtid`,
  );
  const second = Math.floor(Date.now() / 1000) + 1;
  const isPast = async () => Date.now() > second * 1000 + 50 || "not yet";
  await waitFor("the next second", 5_000, isPast, 50);
  return { gtid: String(row?.gtid), after: new Date(second * 1000).toISOString() };
}

type ArchiveOptions = {
  readonly intervalMs?: number;
  readonly history?: typeof HISTORY;
  readonly root?: string;
  readonly key?: EncryptionKey;
  readonly reached?: (until: number) => void;
};

/** One storage folder. Its throw-away servers listen on `port`, one at a time. */
export class Recovery {
  readonly place;
  readonly #folder: string;
  readonly #port: number;
  readonly #programs: typeof CURRENT;
  readonly #signal = AbortSignal.timeout(1_500_000);
  #backups = 0;
  /** The release and the settings that the throw-away servers share with the members. */
  like: Pick<MysqldOptions, "root" | "options"> = {};

  constructor(folder: string, port: number, programs = CURRENT) {
    this.#folder = folder;
    this.#port = port;
    this.#programs = programs;
    this.place = {
      clock,
      log,
      env: {},
      keysDirectory: "",
      encryptionDirectory: `${folder}/key`,
      backupsDirectory: `${folder}/store`,
      storage: { persistentVolumeClaim: { claimName: "backups" } },
    };
    mkdirSync(this.place.backupsDirectory, { recursive: true });
  }

  /** Stores backups, but not the archive, in an S3 server that checks no signatures. */
  useS3(endpoint: string): void {
    for (const name of ["accessKey", "secretKey"]) writeFileSync(`${this.#folder}/${name}`, "any");
    const s3 = {
      endpoint,
      bucket: "backups",
      region: "us-east-1",
      forcePathStyle: true,
      credentialsSecret: { name: "keys" },
    };
    Object.assign(this.place, { storage: { s3 }, keysDirectory: this.#folder });
  }

  /** The caller drives and closes it. */
  archiver(
    server: Mysqld,
    { intervalMs = 200, key, reached, root = ROOT }: ArchiveOptions = {},
  ): LogArchive {
    const store = new FolderStore(this.place.backupsDirectory);
    return new this.#programs.LogArchive({
      archive: ARCHIVE_SETTINGS,
      clock,
      log,
      place: () => Promise.resolve({ store, root, intervalMs, key }),
      openSession: () => openTestSession(server, clock),
      isRunning: () => Promise.resolve(true),
      dataDirectory: `${server.directory}/data`,
      reached: reached ?? (() => {}),
    });
  }

  /** Archives everything up to now. Resolves with what the agent would report. */
  async archive(server: Mysqld, options: ArchiveOptions = {}) {
    const now = Date.now();
    let reached = 0;
    const archiver = this.archiver(server, { ...options, reached: (at) => reached = at });
    try {
      await waitFor("the archive", 60_000, async () => {
        if (reached >= now) return true;
        pollArchiver(archiver, options.history ?? HISTORY);
        return archiver.failure || "not yet";
      }, 100);
      return { lacksBackup: archiver.lacksBackup, window: archiver.window };
    } finally {
      await archiver.close();
    }
  }

  /** One run of a member's check. A primary's is made due first. */
  async check(server: Mysqld, archiveRole: "primary" | "secondary", key?: EncryptionKey) {
    const store = new FolderStore(this.place.backupsDirectory);
    if (archiveRole === "primary") await store.delete(`${ROOT}/logs/${EPOCH}/check`);
    const readKeys = async () => ({ current: key, ids: key ? [key.id] : [] });
    const openSession = () => openTestSession(server, clock);
    await new ArchiveChecker({
      clock,
      log,
      openSession,
      openRootSession: openSession,
      archiver: this.archiver(server),
      place: async () => ({ store, root: ROOT, intervalMs: 200, readKeys }),
      dataDirectory: `${server.directory}/data`,
    }).run(
      {
        archiveRole,
        cluster: HISTORY,
        mayWrite: true,
        isSteady: archiveRole === "secondary",
      } as never,
    );
  }

  /** Resolves with the backup's folder. */
  async backUp(member: Mysqld): Promise<string> {
    return (await this.createBackup(member)).location;
  }

  async createBackup(member: Mysqld, more: Partial<CreateBackupOptions> = {}) {
    const scratch = await startMysqld({
      ...this.like,
      port: this.#port,
      serverId: 98,
      options: { ...this.like.options, ...SCRATCH },
    });
    try {
      return await this.#programs.createBackup({
        ...this.place,
        ...scratchOf(scratch),
        checkTables: false,
        attempt: "a",
        madeBy: "0.1.0",
        namespace: "db",
        clusterName: "main",
        backupName: "b",
        epoch: EPOCH,
        path: `${ROOT}/backups/${++this.#backups}`,
        members: [{ host: member.host, port: member.port }],
        ...more,
      }, this.#signal);
    } finally {
      await scratch.destroy();
    }
  }

  /** A server on the unpacked backup. `replay` ends with that server running on the result. */
  async unpack(
    t: { teardown(cleanup: () => unknown): unknown },
    path: string,
    env = {},
    sizes = {},
  ) {
    const volume = `${this.#folder}/volume`;
    await rm(volume, { recursive: true, force: true });
    const options = { ...this.place, path, volumeDirectory: volume };
    await this.#programs.restoreBackup({ ...options, until: "latest" }, this.#signal);
    const server = await createMysqld({
      ...this.like,
      port: this.#port,
      serverId: 3001,
      options: { ...this.like.options, ...SCRATCH, ...sizes },
      env,
    });
    t.teardown(() => server.destroy());
    const data = `${server.directory}/data`;
    await rm(data, { recursive: true });
    await rename(`${volume}/data.replaying`, data);
    await server.start();
    const replay = async (until: string) => {
      const all = { ...options, ...scratchOf(server), until };
      const point = await this.#programs.replayLogs(all, this.#signal);
      await rename(`${volume}/data.restored`, data);
      await server.start();
      return { point, record: JSON.parse(readFileSync(`${volume}/restored.json`, "utf8")) };
    };
    return { server, replay };
  }
}

export function scratchOf(server: Mysqld) {
  return {
    login,
    server: { host: server.host, port: server.port },
    exitCode: () => Promise.resolve(server.pid === undefined ? "0" : undefined),
    dataDirectory: `${server.directory}/data`,
  };
}
