// Restores outside Kubernetes, which takes a fraction of the time: the product's `backup restore`
// and `backup replay` run in this process, beside a fixture mysqld with the restore Job's options.

import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import {
  AGENT_PASSWORD,
  AGENT_USER,
  createMysqld,
  type Mysqld,
  ROOT_PASSWORD,
  ROOT_USER,
} from "../../../fixtures/mysqld/mod.ts";
import { ACCESS_KEY, SECRET_KEY } from "../../../fixtures/objectstore/s3-server.ts";
import {
  binlogReplayDirectory,
  RESTORED_BACKUP_INFO_FILE,
  restoredDataDirectory,
} from "../../../src/api/agent/pod-paths.ts";
import { storageRootOfBackup } from "../../../src/api/backup/log-archive.ts";
import { parseRecoveryPoint } from "../../../src/api/backup/recovery-point.ts";
import type { StorageProvider } from "../../../src/api/backup/storage-provider.ts";
import { renderRecoveryTargetFlag } from "../../../src/api/backup/recovery-target.ts";
import { replayLogs } from "../../../src/backup/archive/replay.ts";
import { restoreBackup } from "../../../src/backup/restore.ts";
import { restoreSnapshot } from "../../../src/backup/volume-snapshot/restore.ts";
import { systemClock } from "../../../src/base/clock.ts";
import { describeError } from "../../../src/base/errors.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { Secret } from "../../../src/base/secret.ts";
import {
  BINARY_LOG_MYSQLD_OPTIONS,
  REPLAY_MYSQLD_OPTIONS,
} from "../../../src/controllers/jobs/restore-job.ts";
import { renderInitSql } from "../../../src/mysql/accounts/accounts.ts";
import { readContents } from "./contents.ts";
import { copySnapshot } from "./snapshot-copy.ts";
import type { Target } from "./targets.ts";
import type { Outcome } from "./verdict.ts";

export type LocalRestoreOptions = {
  readonly port: number;
  readonly storage: StorageProvider;
  /** The encryption keys; undefined for what is not encrypted. */
  readonly keys: { readonly backups: string | undefined; readonly archive: string | undefined };
};

const TIMEOUT_MS = 300_000;

const optionsOf = (settings: readonly string[], value: "" | undefined) =>
  Object.fromEntries(settings.map((setting) => [setting.slice("--".length), value]));

const SERVER_OPTIONS = {
  "persisted-globals-load": "OFF",
  "event-scheduler": "OFF",
  "relay-log": "relay-bin",
  ...optionsOf(REPLAY_MYSQLD_OPTIONS, ""),
};

/** A snapshot needs a crash recovery. Both cases name every option, because a start keeps the last. */
const recoveryOptions = (isCrashed: boolean) => ({
  "skip-log-bin": isCrashed ? undefined : "",
  ...optionsOf(BINARY_LOG_MYSQLD_OPTIONS, isCrashed ? "" : undefined),
  "innodb-doublewrite": isCrashed ? "ON" : "OFF",
});

export class LocalRestorer {
  readonly #server: Mysqld;
  readonly #storage: StorageProvider;

  private constructor(server: Mysqld, storage: StorageProvider) {
    this.#server = server;
    this.#storage = storage;
  }

  static async create({ keys, port, storage }: LocalRestoreOptions): Promise<LocalRestorer> {
    const server = await createMysqld({ port, serverId: 1, options: SERVER_OPTIONS });
    const { directory } = server;
    const mount = async (secret: string, entry: string, text?: string): Promise<void> => {
      if (text === undefined) return;
      await mkdir(`${directory}/${secret}`, { recursive: true });
      await writeFile(`${directory}/${secret}/${entry}`, text);
    };
    await mount("storage", "accessKey", ACCESS_KEY);
    await mount("storage", "secretKey", SECRET_KEY);
    await mount("backup-key", "key", keys.backups);
    await mount("archive-key", "key", keys.archive);
    const accounts = {
      rootPassword: ROOT_PASSWORD,
      agentUser: AGENT_USER,
      agentPassword: AGENT_PASSWORD,
      gtidTags: true,
    };
    await writeFile(`${directory}/init.sql`, renderInitSql(accounts));
    return new LocalRestorer(server, storage);
  }

  /** One at a time. Only an error of the product's programs counts as a refusal. */
  async restore({ backup, until }: Target): Promise<Outcome> {
    const server = this.#server;
    const { directory, host, port } = server;
    const volume = `${directory}/volume`;
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    // For half of the times, the product chooses the backup.
    const isByTimeAlone = Date.parse(until?.time ?? "") % 2 === 1;
    const { volumeSnapshot } = backup;
    const options = {
      snapshot: volumeSnapshot ? backup.location : "",
      storage: this.#storage,
      path: isByTimeAlone ? storageRootOfBackup(backup.location) : backup.location,
      until: renderRecoveryTargetFlag(until),
      volumeDirectory: volume,
      dataDirectory: binlogReplayDirectory(volume),
      keysDirectory: `${directory}/storage`,
      encryptionDirectory: `${directory}/${volumeSnapshot ? "archive-key" : "backup-key"}`,
      archiveKeyDirectory: `${directory}/archive-key`,
      backupsDirectory: "",
      server: { host, port },
      login: { user: ROOT_USER, password: new Secret(ROOT_PASSWORD) },
      exitCode: () => Promise.resolve(server.pid === undefined ? "0" : undefined),
      env: {},
      clock: systemClock,
      log: silentLogger,
    };
    const refused = (error: unknown): { readonly refusal: string } => {
      signal.throwIfAborted();
      return { refusal: describeError(error) };
    };
    const startOn = (datadir: string, isCrashed = false): Promise<void> =>
      server.start({
        options: { datadir, "init-file": `${directory}/init.sql`, ...recoveryOptions(isCrashed) },
      });
    try {
      if (volumeSnapshot) await copySnapshot(volumeSnapshot.uid, volume);
      const fill = volumeSnapshot ? restoreSnapshot : restoreBackup;
      const unpacked = await fill(options, signal).then(() => undefined, refused);
      if (unpacked !== undefined) return unpacked;
      if (until !== undefined && volumeSnapshot) {
        // As in the Job, a replay follows the recovery in a second run.
        await startOn(options.dataDirectory, true);
        await server.stop();
      }
      if (until !== undefined || volumeSnapshot) {
        await startOn(options.dataDirectory, until === undefined);
        const replayed = await replayLogs(options, signal).catch(refused);
        if ("refusal" in replayed) return replayed;
      }
      const reached = parseRecoveryPoint(
        await readFile(`${volume}/${RESTORED_BACKUP_INFO_FILE}`, "utf8"),
      )
        ?.time;
      await startOn(restoredDataDirectory(volume));
      return { contents: await readContents((sql) => server.query(sql)), reached };
    } finally {
      await server.kill();
      await rm(volume, { recursive: true, force: true });
    }
  }

  destroy(): Promise<void> {
    return this.#server.destroy();
  }
}
