// Renders mysqld.sh, without any I/O. scripts.ts says what such a script may use.
//
// mysqld.sh runs mysqld. On SIGTERM, it waits for the agent to drain the Pod and then forwards the
// signal (see stop-signal.ts). It restarts mysqld immediately in two cases, and records the cause:
//   1. mysqld asks for a restart with exit code 16, as it does after a clone.
//   2. A signal killed mysqld. The limit is five such restarts in ten minutes.
// Any other exit ends the container, and the kubelet restarts it.

import { DATA_MARK_FILES, temporaryDirectoryOn } from "../../api/agent/pod-paths.ts";
import { RUNNING_MARKER_FILE } from "./running-marker.ts";
import { dataDirectoryPath, SCRIPT_HEADER, type StartupScriptPaths } from "./scripts.ts";
import {
  KILLED_SHUTDOWN_FILE,
  renderHungShutdownShellFunction,
  renderWaitForDrainShellFunction,
  SHUTDOWN_MARKER_FILE,
} from "./stop-signal.ts";
import { renderLogFilter } from "../../mysql/error-text.ts";
import { ABORTED_START_OPTION, DAMAGED_START_OPTION } from "../../mysql/pages/state.ts";

/** SQL that mysqld runs at start-up to set up the agent's account (see `writeStartupSql`). */
export const STARTUP_SQL_FILE = "first-start.sql";

/** Sizes for mysqld's command line, one "NAME VALUE" a line (see tasks/variables/). */
export const START_OPTIONS_FILE = "sizes";
/** mysqld.sh sends mysqld the signal that this file names, and deletes the file. */
export const SIGNAL_REQUEST_FILE = "signal";
/** While this file exists, mysqld.sh keeps releasing the page cache of mysqld's files. */
export const DROP_PAGE_CACHE_FILE = "drop-page-cache";

/** In the data directory. mysqld.sh creates or touches it whenever mysqld logs a corrupt page. */
export const DAMAGE_MARK_FILE = DATA_MARK_FILES.damage;

/** The cause that mysqld.sh writes to the file "restarts" when the OOM killer has killed mysqld. */
export const OOM_RESTART_CAUSE = "out-of-memory";

// mysqld.sh restarts a crashed mysqld at most MAX_RESTARTS_IN_WINDOW times within this window.
const RESTART_WINDOW_SECONDS = 600;
const MAX_RESTARTS_IN_WINDOW = 5;

export function renderMysqldWrapperScript(
  places: StartupScriptPaths,
  hungShutdownSeconds = 120,
): string {
  const { cgroupDirectory: cgroup = "/sys/fs/cgroup", runDirectory: run } = places;
  const data = dataDirectoryPath(places);
  return `${SCRIPT_HEADER}
restarts=${run}/restarts
running=${run}/${RUNNING_MARKER_FILE}
shutdown=${places.volumeDirectory}/${SHUTDOWN_MARKER_FILE}
log=${run}/error-log
aborted=${run}/aborted
damaged=${data}/${DAMAGE_MARK_FILE}
temporary=${temporaryDirectoryOn(places.volumeDirectory)}
stopping=
child=

${renderWaitForDrainShellFunction(run)}

${renderHungShutdownShellFunction(hungShutdownSeconds)}

# A page has a wrong checksum, or lies beyond its file's end. A page of zeros or an outdated one passes
# its checksum, and then fails an assertion of the B-tree.
# A torn page that the doublewrite files repair has another code. The code must follow the time and
# the thread, because the rest of a line can quote a user.
note_damage() {
  case \${line#* * } in
    '[ERROR] [MY-011906] '* | '[ERROR] [MY-012153] '* | \\
    '[ERROR] [MY-013183] [InnoDB] Assertion failure: btr0'*)
      touch "$damaged" && sync "$damaged" ${data};;
  esac
}

# More users may read this container's log than the rows.
without_values() {
${renderLogFilter(`note_damage; printf '%s\\n' "$line" >&2`)}
}

stop() {
  stopping=1
  await_drain
  [ -n "$child" ] && kill -TERM "$child" 2>/dev/null || return
  end_hung_shutdown > /dev/null 2>&1 &
  true > "$shutdown"
}
trap stop TERM INT

if [ -f "$shutdown" ]; then
  echo "mysqld.sh: mysqld was killed during its last shutdown" >&2
  true > ${run}/${KILLED_SHUTDOWN_FILE}
  rm -f "$shutdown"
fi

# mysqld asks for a restart only if this is its parent.
MYSQLD_PARENT_PID=$$
export MYSQLD_PARENT_PID

crashes_lately() {
  since=$(($(date +%s) - ${RESTART_WINDOW_SECONDS}))
  count=0
  if [ -f "$restarts" ]; then
    while read -r at cause; do
      [ "$cause" != exit-16 ] && [ "$at" -ge "$since" ] && count=$((count + 1))
    done < "$restarts"
  fi
  echo "$count"
}

# Of this container, with cgroup version 2 or 1.
oom_kills() {
  sed -n 's/^oom_kill //p' ${cgroup}/memory.events ${cgroup}/memory/memory.oom_control 2>/dev/null
}

# The kubelet refuses to lower a memory limit below the current usage, which includes the page cache.
# This runs here because the agent's image has no dd.
while sleep 5 && kill -0 $$; do
  if [ -s ${run}/${SIGNAL_REQUEST_FILE} ]; then
    read -r signal < ${run}/${SIGNAL_REQUEST_FILE}
    rm -f ${run}/${SIGNAL_REQUEST_FILE}
    read -r pid < ${run}/mysqld.pid && kill -s "$signal" "$pid"
  fi
  [ -f ${run}/${DROP_PAGE_CACHE_FILE} ] || continue
  for file in ${data}/* ${data}/*/*; do
    [ -f "$file" ] && dd if="$file" iflag=nocache count=0
  done
done > /dev/null 2>&1 &

while [ -z "$stopping" ]; do
  kills=$(oom_kills)
  rm -rf "$running" "$temporary" "$log"
  mkfifo "$running" "$log"
  (trap '' TERM INT; without_values < "$log") &
  filter=$!
  set --
  # The node's disk may be too small for a sort. On a full volume, the tmpdir of my.cnf applies.
  mkdir "$temporary" && set -- --tmpdir="$temporary"
  [ -f ${run}/${STARTUP_SQL_FILE} ] && set -- "$@" --init-file=${run}/${STARTUP_SQL_FILE}
  [ -f "$aborted" ] && rm "$aborted" && set -- "$@" ${ABORTED_START_OPTION}
  [ -f "$damaged" ] && set -- "$@" ${DAMAGED_START_OPTION}
  # For an agent that starts while every connection is taken. The user's own settings win.
  grep -Eqs '^(loose_)?admin_(address|port)' ${run}/my.cnf || set -- "$@" --admin-address=127.0.0.1
  [ -f ${run}/${START_OPTIONS_FILE} ] && while read -r name value; do
    grep -Eqs "^(loose_)?$name( |$)" ${run}/my.cnf || set -- "$@" "--$name=$value"
  done < ${run}/${START_OPTIONS_FILE}
  { mysqld --defaults-file=${run}/my.cnf "$@" 9<> "$running" & } 2> "$log"
  child=$!
  [ -n "$stopping" ] && kill -TERM "$child" 2>/dev/null
  wait "$child"
  code=$?
  # A signal for this script ends wait, not mysqld.
  while kill -0 "$child" 2>/dev/null; do
    wait "$child"
    code=$?
  done
  child=
  wait "$filter"
  rm -f "$running"
  [ -n "$stopping" ] && [ "$code" -ne 137 ] && rm -f "$shutdown"
  [ -n "$stopping" ] && break
  # A bad page can also crash mysqld without a message. Its signal handler exits with code 2.
  case $code in 2|134|135|139) true > "$aborted";; esac
  ended=signal-$((code - 128))
  if [ "$code" -eq 137 ] && [ "$(oom_kills)" != "$kills" ]; then
    echo "mysqld.sh: the kernel killed mysqld because it was out of memory" >&2
    ended=${OOM_RESTART_CAUSE}
  fi
  if [ "$code" -eq 16 ]; then
    echo "mysqld.sh: restarting mysqld as it asked" >&2
    echo "$(date +%s) exit-16" >> "$restarts"
  elif [ "$code" -gt 128 ] && [ "$(crashes_lately)" -lt ${MAX_RESTARTS_IN_WINDOW} ]; then
    echo "mysqld.sh: mysqld was killed by signal $((code - 128)), starting it again" >&2
    echo "$(date +%s) $ended" >> "$restarts"
  else
    echo "mysqld.sh: mysqld ended with exit code $code" >&2
    exit "$code"
  fi
done
exit "\${code:-0}"
`;
}
