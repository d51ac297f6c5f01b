// Pure: how mysqld.sh proves to the agent that its container is stopping. They communicate through
// files on the Pod's memory volume, because the MySQL image has no HTTP client. The agent's side is
// in act/drain-gate.ts.

/** The agent creates this file after refusing a preStop request, and then watches for SIGTERM. */
export const DRAIN_OFFERED = "drain.offered";
/** On SIGTERM, mysqld.sh renames the first file to this. The agent removes it after the drain. */
export const DRAIN_REQUESTED = "drain.requested";

/** The agent's limit for a switchover, plus some time to fence clients. */
const WAIT_SECONDS = 50;

/**
 * The shell function `await_drain`, called before SIGTERM is forwarded to mysqld. It returns at
 * once if the agent has not created its file: the Pod is already drained, or the agent is down or
 * of an older version.
 */
export function renderAwaitDrain(runDirectory: string): string {
  const request = `${runDirectory}/${DRAIN_REQUESTED}`;
  return `await_drain() {
  mv ${runDirectory}/${DRAIN_OFFERED} ${request} 2>/dev/null || return 0
  deadline=$(($(date +%s) + ${WAIT_SECONDS}))
  while [ -e ${request} ] && [ "$(date +%s)" -lt "$deadline" ]; do sleep 0.1; done
  rm -f ${request}
}`;
}
