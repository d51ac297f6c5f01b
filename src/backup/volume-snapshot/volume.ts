// Turns a volume that was created from a member's snapshot into restored data. The snapshot is like
// the volume after a power failure, so a server must recover it with the binary logs: without them
// it would roll back the last acknowledged commits. Every step can be repeated.

import type { Dirent } from "node:fs";
import { readdir, readFile, rename, rmdir } from "node:fs/promises";
import {
  binlogReplayDirectory,
  dataDirectoryOn,
  RESTORED_BACKUP_INFO_FILE,
} from "../../api/agent/pod-paths.ts";
import { ignoreNotFound, TerminalError } from "../../base/errors.ts";
import type { Session } from "../../mysql/session.ts";
import { exists, syncFolder } from "../../objectstore/folder.ts";
import { remove, writeJsonFile } from "../restore.ts";

/** What a server would read of the member's identity, settings, cache, relay logs and last clone. */
const MEMBER_FILES =
  /^(auto\.cnf|mysqld-auto\.cnf|.*\.pem|ib_buffer_pool|#clone|relay-bin(-.*)?\.(\d+|index))$/;
const UPGRADE_HISTORY_FILE = "mysql_upgrade_history";
const REDO_LOG_FOLDER = "#innodb_redo";

/** A database's folder may have any name without "#". */
const isDatabaseFolder = (entry: Dirent): boolean =>
  entry.isDirectory() && !entry.name.startsWith("#");

/** True if the volume's data directory is still that of the server with this UUID. */
export async function hasDataOfServer(volume: string, serverUuid: string): Promise<boolean> {
  const text = await readFile(`${dataDirectoryOn(volume)}/auto.cnf`, "utf8").catch(ignoreNotFound);
  return text?.includes(`server-uuid=${serverUuid}`) === true;
}

/**
 * Deletes everything beside the data directory, and moves that to where the temporary server runs.
 * The volume records `folder`, the backup that it is a copy of.
 */
export async function takeOverVolume(volume: string, folder: string): Promise<void> {
  for (const name of await readdir(volume)) {
    const path = `${volume}/${name}`;
    if (path !== dataDirectoryOn(volume) && name !== "lost+found") await remove(path);
  }
  await writeJsonFile(`${volume}/${RESTORED_BACKUP_INFO_FILE}`, { folder });
  await syncFolder(volume);
  await rename(dataDirectoryOn(volume), binlogReplayDirectory(volume));
  await syncFolder(volume);
}

/** Call this before a server starts on the copy. */
export async function removeMemberFiles(dataDirectory: string): Promise<void> {
  for (const entry of await readdir(dataDirectory, { withFileTypes: true })) {
    if (!isDatabaseFolder(entry) && MEMBER_FILES.test(entry.name)) {
      await remove(`${dataDirectory}/${entry.name}`);
    }
  }
}

/**
 * A crash in CREATE DATABASE or DROP DATABASE can leave an empty folder without a database, which
 * makes the next CREATE DATABASE of that name fail.
 */
export async function removeOrphanedFolders(
  session: Session,
  dataDirectory: string,
): Promise<void> {
  const rows = await session.query("SELECT SCHEMA_NAME name FROM information_schema.SCHEMATA");
  // A folder's name has a code for every other character, and "@@@" after a name such as "con".
  const used = new Set(rows.map(({ name }) => String(name).replace(/\W/g, "?")));
  for (const entry of await readdir(dataDirectory, { withFileTypes: true })) {
    const name = entry.name.replace(/@@@$/, "").replace(/@([0-9a-f]{4}|..)/g, "?");
    const path = `${dataDirectory}/${entry.name}`;
    if (isDatabaseFolder(entry) && !used.has(name) && (await readdir(path)).length === 0) {
      await rmdir(path);
    }
  }
}

/** A server starts without the file of a table, and fails only when that table is used. */
export async function assertFilesExist(
  dataDirectory: string,
  files: readonly string[],
): Promise<void> {
  for (const file of files) {
    if (await exists(`${dataDirectory}/${file}`)) continue;
    throw new TerminalError(`the copy of the snapshot lacks the file ${file}: use another backup`);
  }
}

/**
 * Call this after a clean shutdown. It keeps the databases' folders and the InnoDB `files`, so that
 * no log, identity or agent's record survives, whatever its name.
 */
export async function keepOnlyData(dataDirectory: string, files: readonly string[]): Promise<void> {
  const kept = new Set([...files, UPGRADE_HISTORY_FILE, REDO_LOG_FOLDER]);
  // A server does not start if this index lists a log that is missing.
  await remove(`${dataDirectory}/binlog.index`);
  await syncFolder(dataDirectory);
  for (const entry of await readdir(dataDirectory, { withFileTypes: true })) {
    if (!isDatabaseFolder(entry) && !kept.has(entry.name)) {
      await remove(`${dataDirectory}/${entry.name}`);
    }
  }
  await syncFolder(dataDirectory);
}
