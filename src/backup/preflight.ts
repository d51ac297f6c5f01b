// Checks that a backup can be restored, without starting a MySQL server. A restore runs these
// checks early, before it downloads the backup or deletes any existing data.

import { lstat, readdir } from "node:fs/promises";
import { join } from "node:path";
import {
  compareVersions,
  parseVersion,
  seriesOf,
  SUPPORTED_MYSQL_SERIES,
} from "../api/cluster/version.ts";
import { admitBackup } from "../archive/distrust.ts";
import { runInParallel } from "../base/parallel.ts";
import { canonicalVariableName } from "../mysql/config/enforced-settings.ts";
import { parseOptionFile, unquoteOptionValue } from "../mysql/config/option-file.ts";
import {
  type BackupLocation,
  DEFAULT_TRANSFERS,
  getUnsealed,
  readBase,
  startByteProgress,
} from "./chunks.ts";
import { chunkName, computeChunkLayout, type Manifest } from "./manifest.ts";

/** The server that is going to run on the restored data. */
export type RestoreTargetServer = {
  /** The Cluster's `spec.version`: a full version, or a release series such as "8.4". */
  readonly version: string;
  /** The text of the server's my.cnf. */
  readonly optionFile: string;
};

type SourceServer = Pick<
  Manifest,
  "serverVersion" | "lowerCaseTableNames" | "innodbPageSize" | "volumeSnapshot"
>;

const SERIES: readonly string[] = SUPPORTED_MYSQL_SERIES;
const DEFAULT_INNODB_PAGE_SIZE = 16_384;

/**
 * Pure: returns why the target server cannot open the backup, with the remedy, or undefined if it
 * can. Values that the manifest does not record are not checked.
 */
export function describeWhyServerCannotOpenBackup(
  source: SourceServer,
  target: RestoreTargetServer,
): string | undefined {
  return describeVersionMismatch(source, target.version) ??
    describeSettingMismatch(source, target);
}

function describeVersionMismatch(
  { serverVersion: source, volumeSnapshot }: SourceServer,
  target: string,
): string | undefined {
  const from = parseVersion(source.split("-")[0] ?? "");
  const to = parseVersion(target);
  if (from === undefined || to === undefined) return undefined;
  const facts = `the backup was made by MySQL ${source} and the Cluster runs ${target}`;
  // Reject only a downgrade to an older release series. From 8.0.34 on, MySQL supports a downgrade
  // within a series.
  if (seriesOf(from) !== seriesOf(to) && compareVersions(from, to) > 0) {
    return `${facts}: a downgrade is not possible. Set spec.version to ${seriesOf(from)}`;
  }
  // A snapshot needs a crash recovery, which must come before an upgrade.
  if (volumeSnapshot !== undefined && seriesOf(from) !== seriesOf(to)) {
    return `${facts}: a volume snapshot needs the same series. Set spec.version to ${
      seriesOf(from)
    }`;
  }
  const index = SERIES.indexOf(seriesOf(from));
  const next = parseVersion(SERIES[index + 1] ?? "");
  if (index < 0 || next === undefined || compareVersions(to, next) <= 0) return undefined;
  return `${facts}: an upgrade cannot skip a series. Restore the backup to a Cluster that runs MySQL ${
    SERIES[index + 1]
  }`;
}

function describeSettingMismatch(
  source: SourceServer,
  { optionFile }: RestoreTargetServer,
): string | undefined {
  const { options } = parseOptionFile(optionFile, "");
  const valueOf = (variable: string, fallback: number): number => {
    const option = options.findLast(({ name }) => canonicalVariableName(name) === variable);
    return option === undefined ? fallback : parseSize(unquoteOptionValue(option.value ?? "1"));
  };
  const settings = [{
    name: "lower_case_table_names",
    stored: source.lowerCaseTableNames,
    // On a case-sensitive file system, mysqld treats lower_case_table_names=2 as 0.
    wanted: valueOf("lower_case_table_names", 0) % 2,
    error: " (MY-011087)",
  }, {
    name: "innodb_page_size",
    stored: source.innodbPageSize,
    wanted: valueOf("innodb_page_size", DEFAULT_INNODB_PAGE_SIZE),
    error: "",
  }];
  for (const { name, stored, wanted, error } of settings) {
    if (stored === undefined || Number.isNaN(wanted) || stored === wanted) continue;
    return `the backup has ${name}=${stored} and the Cluster has ${wanted}, so mysqld would not ` +
      `start${error}. Restore the backup to a Cluster with ${name}: ${stored} in spec.mysqld`;
  }
  return undefined;
}

/** Parses a number with an optional suffix K. Returns NaN for anything else. */
function parseSize(text: string): number {
  const [, digits, suffix] = /^(\d+)(k?)$/i.exec(text) ?? [];
  return Number(digits) * (suffix ? 1024 : 1);
}

/** Downloads every chunk, also of the base, and checks it. @throws if one is missing or damaged */
export async function verifyBackupChunks(
  manifest: Manifest,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<void> {
  const base = await readBase(manifest, location, signal);
  if (base !== undefined) {
    await admitBackup(location.store, base.folder, signal);
    await verifyBackupChunks(base.manifest, { ...location, folder: base.folder }, signal);
  }
  const layout = computeChunkLayout(manifest);
  const count = startByteProgress(location, "verifying the backup", layout.total);
  await runInParallel(layout.count, location.transfers ?? DEFAULT_TRANSFERS, async (number) => {
    const wanted = { name: chunkName(number), expected: manifest.chunks[number] };
    await getUnsealed(location, wanted, signal);
    count(layout.lengthOf(number));
  });
}

/** Returns how many bytes of disk space the directory's content uses. */
export async function diskUsage(directory: string): Promise<number> {
  let bytes = 0;
  for (const path of await readdir(directory, { recursive: true })) {
    bytes += (await lstat(join(directory, path))).blocks * 512;
  }
  return bytes;
}
