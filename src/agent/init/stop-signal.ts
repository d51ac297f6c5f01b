// Pure: how mysqld.sh proves to the agent that its container is stopping. The two talk through files
// on the Pod's memory volume, because the server image has no HTTP client. act/drain-gate.ts is the
// agent's side.

/** Created by the agent after it has refused a preStop request: it is now watching for the proof. */
export const DRAIN_OFFERED = "drain.offered";
/** mysqld.sh renames the offer to this on SIGTERM. The agent removes it when it has drained. */
export const DRAIN_REQUESTED = "drain.requested";

/** The agent's limit for a switchover, plus some time to fence clients. */
const WAIT_SECONDS = 50;

/**
 * The shell function `await_drain`, to be called before SIGTERM is passed on to mysqld. Without an
 * offer it returns at once: the Pod is already drained, or the agent is down or of an older version.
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
