// Defines how the wrapper script mysqld.sh tells the agent that the MySQL container has received
// SIGTERM. The script and the agent communicate through files on the Pod's memory volume, because
// the MySQL image has no HTTP client. The agent's side is in act/drain-gate.ts.

/**
 * The agent creates this file when it refuses the preStop hook's request to drain the member (to
 * switch over and disconnect clients). The file offers a later drain: if it exists when SIGTERM
 * arrives, mysqld.sh requests the drain and waits for it before stopping mysqld.
 */
export const AGENT_WILL_DRAIN_MARKER_FILE = "drain.offered";
/**
 * On SIGTERM, mysqld.sh renames the file "drain.offered" to this name, to request a drain. The
 * agent removes the file after the drain.
 */
export const DRAIN_REQUEST_MARKER_FILE = "drain.requested";

/** This file on the data volume exists from mysqld's SIGTERM until its exit. */
export const SHUTDOWN_MARKER_FILE = "shutting-down";
/** mysqld.sh creates this file at its start if the last shutdown has left its marker behind. */
export const KILLED_SHUTDOWN_FILE = "killed-shutdown";

/**
 * How long mysqld.sh waits for the drain: the agent's drain timeout, plus time to disconnect
 * clients.
 */
const DRAIN_WAIT_TIMEOUT_SECONDS = 50;

/**
 * Renders the shell function `await_drain`, which mysqld.sh calls before it forwards SIGTERM to
 * mysqld. The function returns at once if the file "drain.offered" does not exist. In that case the
 * Pod is already drained, or the agent is down.
 */
export function renderWaitForDrainShellFunction(runDirectory: string): string {
  const request = `${runDirectory}/${DRAIN_REQUEST_MARKER_FILE}`;
  return `await_drain() {
  mv ${runDirectory}/${AGENT_WILL_DRAIN_MARKER_FILE} ${request} 2>/dev/null || return 0
  deadline=$(($(date +%s) + ${DRAIN_WAIT_TIMEOUT_SECONDS}))
  while [ -e ${request} ] && [ "$(date +%s)" -lt "$deadline" ]; do sleep 0.1; done
  rm -f ${request}
}`;
}

/**
 * Renders the shell function `end_hung_shutdown`, which kills mysqld once it has neither read from
 * nor written to a disk for `idleSeconds`. The Pod's long grace period is meant for a slow shutdown,
 * and a hung one must not hold up a restart or a Restore for that long.
 */
export function renderHungShutdownShellFunction(idleSeconds: number): string {
  return `end_hung_shutdown() {
  before=
  while sleep 1 && now=$(grep _bytes "/proc/$child/io"); do
    [ "$now" = "$before" ] || idle=0
    before=$now
    idle=$((idle + 1))
    [ "$idle" -le ${idleSeconds} ] || kill -KILL "$child"
  done
}`;
}
