// Tests a new connection to a peer, and finds the step at which it fails.

import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { connect } from "node:net";
import type { PeerFault } from "../../api/agent/unreachable.ts";
import { raceWithAbort, startDeadline } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import { isMysqlAccessError, type Session, SqlError } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { familyOf, NO_ADDRESS } from "../decide/addresses.ts";
import type { HostsFile } from "../init/hosts-file.ts";
import { openAgentSession, type PeerConnectionOptions } from "./peers.ts";

export type ReachabilityOptions = PeerConnectionOptions & {
  readonly hosts?: HostsFile | undefined;
};
export type ConnectionFault = Omit<PeerFault, "pod">;

/** An agent holds this named lock on its own server while it cannot reach the API server. */
export const NO_API_LOCK = "mysql-operator.no-api-server";

const LOGIN_TIMEOUT_MS = 4_000;
const STEP_TIMEOUT_MS = 2_000;

/** Returns undefined if the connection works, or if the server is merely busy. */
export async function findConnectionFault(
  server: Endpoint,
  options: ReachabilityOptions,
): Promise<ConnectionFault | undefined> {
  let session: Session | undefined;
  try {
    session = await openAgentSession(server, options, LOGIN_TIMEOUT_MS);
    const [row] = await session.query("SELECT IS_USED_LOCK(?) holder", [NO_API_LOCK]);
    return row?.holder === null ? undefined : { step: "api", detail: "" };
  } catch (error) {
    if (!(error instanceof SqlError)) throw error;
    const detail = describeError(error);
    if (isMysqlAccessError(error)) return { step: "login", detail };
    if (error.errno !== undefined || session !== undefined) return undefined;
    if (error.alive) return { step: "certificate", detail };
    return await findNetworkFault(server, options) ?? { step: "handshake", detail };
  } finally {
    session?.close();
  }
}

/** Resolves the name as mysqld does, and opens a bare TCP connection. */
async function findNetworkFault(
  { host, port }: Endpoint,
  { clock, hosts }: ReachabilityOptions,
): Promise<ConnectionFault | undefined> {
  using deadline = startDeadline(clock, STEP_TIMEOUT_MS);
  let step: "name" | "connection" = "name";
  try {
    const address = hosts?.lookUp(host) ??
      (await raceWithAbort(lookup(host), deadline.signal)).address;
    if (address === NO_ADDRESS[familyOf(address)]) throw new Error("its address is not known");
    step = "connection";
    deadline.restart(STEP_TIMEOUT_MS);
    const socket = connect({ host: address, port });
    await raceWithAbort(once(socket, "connect"), deadline.signal).finally(() => socket.destroy());
    return undefined;
  } catch (error) {
    return { step, detail: describeError(error) };
  }
}
