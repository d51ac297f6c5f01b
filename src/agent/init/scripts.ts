// Renders initialize.sh, without any I/O. Like mysqld.sh (wrapper-script.ts), it runs in the MySQL
// image, which contains none of this project's code. Both use only POSIX sh and the tools of a
// minimal image. Paths come from the operator and contain no shell metacharacters.
//
// initialize.sh creates the data directory under a temporary name and renames it when complete, so
// an interrupted run starts over. It refuses a directory that belongs to another instance. If the
// data comes from a backup or from an earlier Cluster of the same name, the script sets this
// Cluster's passwords in it.

import { ordinalOf } from "../../api/names.ts";
import {
  backupDownloadDirectory,
  binlogReplayDirectory,
  dataDirectoryOn,
  FOREIGN_VOLUME_EXIT_CODE,
  previousDataDirectory,
  RESTORE_REQUEST_FILE,
  RESTORED_BACKUP_INFO_FILE,
  restoredDataDirectory,
} from "../../api/agent/pod-paths.ts";
import type { PreviousDataPolicy } from "../../api/backup/restore.ts";
import { renderFallBackShellFunction } from "./previous-settings.ts";
import { RESTORED_SQL_FILE } from "./restored-accounts.ts";

export type StartupScriptPaths = {
  /** Mount point of the data volume. */
  readonly volumeDirectory: string;
  readonly runDirectory: string;
  /** Defaults to /sys/fs/cgroup, where a container sees its own cgroup. */
  readonly cgroupDirectory?: string;
};

export type VolumeOwner = {
  /** The Cluster's namespace and name, as `namespace/name`. */
  readonly cluster: string;
  readonly clusterUid: string;
  readonly pod: string;
  /** UID of the Restore that provides the group's initial data, or "". */
  readonly restoreUid?: string;
  readonly endedGroup?: string;
  readonly previousData?: PreviousDataPolicy;
};

export function dataDirectoryPath(places: StartupScriptPaths): string {
  return dataDirectoryOn(places.volumeDirectory);
}

/**
 * Renders the file that records which Cluster and Pod the volume belongs to. The file is stored
 * outside the data directory, so a clone does not overwrite it.
 */
export function renderVolumeOwnerFile(mark: VolumeOwner): string {
  const { cluster, clusterUid, pod, restoreUid = "" } = mark;
  const restore = restoreUid === "" ? "" : `restore=${restoreUid}\n`;
  return `cluster=${cluster}\nuid=${clusterUid}\ninstance=${pod}\n${restore}`;
}

/**
 * Renders the shell commands that rename the old data directory after a Restore. This stops the old
 * replication group from starting again. The directory is renamed in any of these cases:
 * 1. The directory belongs to the old group, according to its mysqld-auto.cnf.
 * 2. The directory's group name or the old group's name is unknown.
 * 3. The backup was restored to this volume.
 *
 * Otherwise the data belongs to another group. It stays in place, and the agent decides what to do.
 */
function renderMovePreviousData(
  { volumeDirectory }: StartupScriptPaths,
  mark: VolumeOwner,
): string {
  const { endedGroup = "", restoreUid = "" } = mark;
  if (restoreUid === "") return "";
  const before = previousDataDirectory(volumeDirectory, restoreUid);
  const isFirst = ordinalOf(mark.pod) === 0;
  return `
if [ -d "$data" ] && ! grep -qx 'restore=${restoreUid}' "$mark"; then
  group=$(sed -n 's/.*"group_replication_group_name": *{"Value": *"\\([^"]*\\)".*/\\1/p' "$data/mysqld-auto.cnf" 2>/dev/null)
  if [ -z "$group" ] || [ -z '${endedGroup}' ] || [ "$group" = '${endedGroup}' ] ||
    { [ -d "$restored" ] && grep -qs '"${restoreUid}"' ${volumeDirectory}/${RESTORED_BACKUP_INFO_FILE}; }; then
    echo "initialize: a backup takes the place of the data: ${mark.previousData ?? "Keep"}" >&2
    mv "$data" ${before} || refuse "cannot rename $data to ${before}"
    sync_volume
  fi
fi
${isFirst ? "" : renderDeletePreviousData({ volumeDirectory }, mark)}
`;
}

/**
 * Renders the shell command that deletes a volume's old data directory after a Restore, if the
 * Restore asks for that. Instance 0, which receives the backup, runs the command only after mysqld
 * has started on the restored data. The other members run it immediately, to free space for their
 * clone. That is safe, because the operator starts them only after instance 0's server is up.
 */
function renderDeletePreviousData(
  { volumeDirectory }: Pick<StartupScriptPaths, "volumeDirectory">,
  { previousData, restoreUid = "" }: VolumeOwner,
): string {
  if (restoreUid === "" || previousData !== "Delete") return "";
  const before = previousDataDirectory(volumeDirectory, restoreUid);
  return `rm -rf ${before} || refuse "cannot remove ${before}"`;
}

export const SCRIPT_HEADER = `#!/bin/sh
# Written by the agent for this instance; see src/agent/init/.
set -u
PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/libexec"
export PATH
`;

export function renderDataDirectoryInitScript(
  places: StartupScriptPaths,
  mark: VolumeOwner,
): string {
  const data = dataDirectoryPath(places);
  return `${SCRIPT_HEADER}
refuse() {
  echo "initialize: $*" >&2
  exit 1
}

refuse_foreign() {
  echo "initialize: $*" >&2
  exit ${FOREIGN_VOLUME_EXIT_CODE}
}

mark=${places.volumeDirectory}/instance
data=${data}
new=${data}.initializing
restored=${restoredDataDirectory(places.volumeDirectory)}

# 9.7 of "... Ver 9.7.4 for ..."
series() { sed -n 's/.*[Vv]er \\([0-9]*\\.[0-9]*\\).*/\\1/p' | head -n 1; }
newer() { # is series $1 newer than series $2
  [ "\${1%%.*}" -gt "\${2%%.*}" ] && return 0
  [ "\${1%%.*}" -eq "\${2%%.*}" ] && [ "\${1#*.}" -gt "\${2#*.}" ]
}

# A plain sync waits for every file system of the node. It is the fallback for a sync without -f.
sync_volume() { sync -f ${places.volumeDirectory} || sync; }

write_mark() {
  cat > "$mark.new" <<'END' && mv "$mark.new" "$mark" || refuse "cannot write $mark"
${renderVolumeOwnerFile(mark)}END
  sync_volume
}

# What last ran on the data $1, as the server itself keeps it; servers before 8.4 do not.
check_version() {
  [ -f "$1/mysql_upgrade_history" ] || return 0
  ran=$(sed 's/"version"/\\n"version"/g' "$1/mysql_upgrade_history" |
    sed -n 's/^"version": *"\\([0-9]*\\.[0-9]*\\).*/\\1/p' | tail -n 1)
  runs=$(mysqld --version | series)
  if [ -n "$ran" ] && [ -n "$runs" ] && newer "$ran" "$runs"; then
    refuse "the data was last used by MySQL $ran, this server is $runs: a downgrade is not possible." \\
      "Set spec.version to $ran or newer."
  fi
}

${renderFallBackShellFunction(places.runDirectory)}

take_over() {
  echo "initialize: taking over the data of $2" >&2
  mysqld --defaults-file=${places.runDirectory}/my.cnf --datadir="$1" --persisted-globals-load=OFF --skip-networking \\
    --event-scheduler=OFF --init-file=${places.runDirectory}/"$3" ||
    refuse "mysqld could not take over the data: exit code $?; its messages are above"
  write_mark
}

initialize_new() {
  rm -rf "$new" || refuse "cannot remove the remains of an earlier attempt in $new"
  [ -w ${places.volumeDirectory} ] || refuse "${places.volumeDirectory} is not writable for user $(id -u)"
  # Time zones by their names, where the image knows them. Here they are in no binary log: each member has its own.
  statements=${places.runDirectory}/initialize.sql
  (
    umask 077
    cat ${places.runDirectory}/init.sql > "$statements" || exit 1
    if [ -d /usr/share/zoneinfo ] && command -v mysql_tzinfo_to_sql > /dev/null; then
      echo "USE mysql;" >> "$statements"
      mysql_tzinfo_to_sql /usr/share/zoneinfo 2> /dev/null >> "$statements"
    fi
    true
  ) || refuse "cannot write $statements"
  mysqld --defaults-file=${places.runDirectory}/initialize.cnf --initialize-insecure \\
    --datadir="$new" --init-file="$statements" ||
    refuse "mysqld --initialize-insecure failed with exit code $?; its messages are above"
  rm -f "$statements"
}

# The Job that copies a running server needs only an empty data directory for its temporary mysqld.
if [ "\${1:-}" = copy ]; then
  new=${binlogReplayDirectory(places.volumeDirectory)}
  initialize_new
  exit 0
fi

if [ -d "$data" ]; then
  [ -f "$mark" ] || refuse_foreign "$data exists but was not made by this operator; it is left alone." \\
    "Use an empty volume, or move that directory away."
  grep -qx 'cluster=${mark.cluster}' "$mark" || refuse_foreign "$data belongs to another Cluster:" \\
    "$(grep '^cluster=' "$mark"); this one is ${mark.cluster}. It is left alone." \\
    "To use this data, restore the volumes under their original namespace and Cluster name, take a Backup" \\
    "there, and name it in spec.initFrom.location here; see deploy/docs/restore-namespace.md." \\
    "To start without it, use an empty volume."
  grep -qx 'instance=${mark.pod}' "$mark" || refuse_foreign "$data belongs to another instance:" \\
    "$(grep '^instance=' "$mark"); this one is ${mark.pod}. It is left alone." \\
    "Give each member its own volume, or an empty one."
fi
${renderMovePreviousData(places, mark)}
if [ -d "$restored" ] && [ ! -d "$data" ]; then
  check_version "$restored"
  take_over "$restored" "a backup" ${RESTORED_SQL_FILE}
  ${renderDeletePreviousData(places, mark)}
  mv "$restored" "$data" || refuse "cannot rename $restored to $data"
  sync_volume
  exit 0
fi

# Left by a restore that failed or was cancelled.
rm -rf "$restored" ${binlogReplayDirectory(places.volumeDirectory)} ${
  backupDownloadDirectory(places.volumeDirectory)
}

if [ -d "$data" ]; then
  check_version "$data"
  # Of an earlier Cluster of this name, which was deleted and made again with other passwords.
  if ! grep -qx 'uid=${mark.clusterUid}' "$mark"; then
    take_over "$data" "$(grep '^uid=' "$mark")" take-over.sql
  fi
  fall_back_to_previous_settings
  exit 0
fi

rm -f ${places.volumeDirectory}/${RESTORED_BACKUP_INFO_FILE} ${places.volumeDirectory}/${RESTORE_REQUEST_FILE}
initialize_new
write_mark
mv "$new" "$data" || refuse "cannot rename $new to $data"
sync_volume
`;
}
