// Keeps the agent and its MySQL Shell inside their own Cluster. Addresses in the metadata and in the member table are data:
// a dump of another Cluster brings that Cluster's, and the agent would log in there with its password.

import { describeError } from "../../base/errors.ts";
import { readData, readMember } from "../../mysql/queries.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import { Shell, type ShellOptions, type ShellOutcome } from "../../mysql/shell/shell.ts";
import { parseShellOutput } from "../../mysql/shell/output.ts";
import { address, type Endpoint, type ShellCall } from "../../mysql/shell/request.ts";
import type { OpenSession, Uses } from "../context.ts";
import { addressOf, primariesOf, stateOf } from "../decide/facts.ts";
import { type Identity, ownEndpoint, podOfMember } from "../settings.ts";
import type { LocalObserver } from "./local.ts";
import { foreignPart, isOfCluster } from "./metadata.ts";
import { openPeer, type PeerOptions } from "./peers.ts";

/** `open`, for the local server and the Cluster's members only. */
export function confineSessions(open: OpenSession, identity: Identity): OpenSession {
  return async (options) => {
    const { host, port } = options.server;
    const isLocal = [identity.local, identity.admin].some((own) =>
      own?.host === host && own.port === port
    );
    if (isLocal || podOfMember(identity, options.server) !== undefined) return await open(options);
    // Nothing is known of it, so it must not count as down.
    throw new SqlError(`${host}:${port} is not a member of this Cluster`, { alive: true });
  };
}

type ConfinedOptions = ShellOptions & PeerOptions & Uses<"identity"> & {
  readonly local: Pick<LocalObserver, "session">;
};

/** MySQL Shell connects to every address in the metadata and the member table, so both are read before each call. */
export class ConfinedShell extends Shell {
  readonly #options: ConfinedOptions;

  constructor(options: ConfinedOptions) {
    super(options);
    this.#options = options;
  }

  override async run(
    call: ShellCall,
    session: Endpoint,
    signal: AbortSignal,
  ): Promise<ShellOutcome> {
    const failure = await this.#refusal(call, session).then(
      (message) => message === undefined ? undefined : { kind: "incompatible" as const, message },
      (error: unknown) => ({ kind: "unreachable" as const, message: describeError(error) }),
    );
    if (failure === undefined) return await super.run(call, session, signal);
    const message = `MySQL Shell was not started: ${failure.message}`;
    return { ok: false, failure: { ...failure, message }, output: parseShellOutput("") };
  }

  async #refusal(call: ShellCall, session: Endpoint): Promise<string | undefined> {
    const named = "target" in call ? [session, call.target] : [session];
    const outside = named.find((one) => podOfMember(this.#options.identity, one) === undefined);
    if (outside !== undefined) {
      return `${outside.host}:${outside.port} is not a member of this Cluster`;
    }
    // It replaces whatever metadata a restored backup has brought.
    if (call.type === "create-cluster") return undefined;
    const { primary = address(session), refusal } = await this.#inspect(address(session));
    if (refusal !== undefined || primary === address(session)) return refusal;
    // The Shell continues with the primary's copy.
    return (await this.#inspect(primary)).refusal;
  }

  async #inspect(at: string): Promise<{ primary?: string | undefined; refusal?: string }> {
    const { identity, local } = this.#options;
    const kept = at === address(ownEndpoint(identity)) ? local.session : undefined;
    const session: Session = kept ?? await openPeer(at, this.#options);
    try {
      const member = await readMember(session);
      const { groupName, metadata } = await readData(session);
      const stranger = member.members.find((row) =>
        row.host !== "" && !isOfCluster(identity, addressOf(row))
      );
      if (stranger !== undefined) {
        return {
          refusal: `the group contains ${
            addressOf(stranger)
          }, which is not a member of this Cluster`,
        };
      }
      const running = stateOf(member) === "ONLINE" ? groupName : "";
      const foreign = metadata && foreignPart(metadata, running, identity);
      if (foreign !== undefined) {
        return { refusal: `mysql_innodb_cluster_metadata on ${at} ${foreign}` };
      }
      const primaries = primariesOf(member).map(addressOf);
      return { primary: primaries.includes(at) ? at : primaries[0] };
    } finally {
      if (kept === undefined) session.close();
    }
  }
}
