// Ends the sessions of a locked site before it gives up the right to write. read_only does not stop
// administrators, so their open transactions, imports and running events could still commit.

import { PEER_USER } from "../../api/cluster/replica-fields.ts";
import { AGENT_USER } from "../../api/names.ts";
import { pollUntil } from "../../base/clock.ts";
import { type Client, readClientConnections } from "../../mysql/clients/activity.ts";
import { ER_KILL_DENIED, killConnection } from "../../mysql/clients/connections.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import type { RootPasswordRotation } from "../tasks/accounts/password-rotation.ts";

export type EndSessionsOptions = ContextFields<"clock"> & {
  readonly root: Pick<RootPasswordRotation, "openSession">;
  readonly signal: AbortSignal;
};

const POLL_INTERVAL_MS = 20;
const TIMEOUT_MS = 5_000;

/**
 * Returns once the sessions have ended, because a killed session can still finish its commit.
 * @throws if one of them is still there after the timeout
 */
export async function endClientSessions(
  session: Session,
  { clock, root, signal }: EndSessionsOptions,
): Promise<void> {
  const read = (): Promise<Client[]> => readClientConnections(session, AGENT_USER);
  let left = (await read()).filter(({ user }) => user !== PEER_USER && user !== AGENT_USER);
  const ids = new Set(left.map(({ id }) => id));
  for (const id of ids) {
    await killConnection(session, id).catch(async (error: unknown) => {
      if (sqlErrno(error) !== ER_KILL_DENIED) throw error;
      using asRoot = await root.openSession();
      await killConnection(asRoot, id);
    });
  }
  const poll = { clock, signal, intervalMs: POLL_INTERVAL_MS, timeoutMs: TIMEOUT_MS };
  const haveEnded = async () =>
    (left = (await read()).filter(({ id }) => ids.has(id))).length === 0;
  if (ids.size === 0 || await pollUntil(haveEnded, poll)) return;
  throw new Error(`the killed connection ${left[0]?.id} has not rolled back yet`);
}
