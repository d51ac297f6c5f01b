// Stops the agent and MySQL Shell from connecting to servers outside their Cluster. Addresses in
// the metadata and the member table are untrusted data: an imported dump can bring another
// Cluster's addresses, and the agent would send its password there.

import { describeError } from "../../base/errors.ts";
import { readGtidsAndMetadata, readMemberFacts } from "../../mysql/queries.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import { Shell, type ShellOptions, type ShellOutcome } from "../../mysql/shell/shell.ts";
import { parseShellOutput } from "../../mysql/shell/output.ts";
import { type Endpoint, formatEndpoint, type ShellCall } from "../../mysql/shell/request.ts";
import type { ContextFields, OpenSession } from "../context.ts";
import { addressOf, primariesOf, stateOf } from "../decide/facts.ts";
import { type Identity, ownEndpoint, podNameOfMember } from "../settings.ts";
import type { LocalServerObserver } from "./local.ts";
import { describeForeignMetadata, isMemberAddress } from "./metadata.ts";
import { openPeerSession, type PeerConnectionOptions } from "./peers.ts";

/**
 * Wraps `open` so that it connects only to the Cluster's members, or to their Service. The local
 * server is not verified, because the agent must log in to replace its expired certificate.
 */
export function restrictSessionsToMembers(
  open: OpenSession,
  identity: Identity,
): OpenSession {
  return async (options) => {
    const { host, port } = options.server;
    const is = (own: Endpoint | undefined): boolean => own?.host === host && own.port === port;
    if (is(identity.local) || is(identity.admin)) {
      return await open({ ...options, login: { ...options.login, ca: undefined } });
    }
    if (is(identity.primaryService) || podNameOfMember(identity, options.server) !== undefined) {
      return await open(options);
    }
    // Refuse to connect. The server may well be running, so set `alive: true` to stop callers from
    // treating it as down.
    throw new SqlError(`${host}:${port} is not a member of this Cluster`, { alive: true });
  };
}

type ConfinedShellOptions = ShellOptions & PeerConnectionOptions & ContextFields<"identity"> & {
  readonly local: Pick<LocalServerObserver, "session">;
};

/**
 * Runs MySQL Shell only if every address in the metadata and in the member table belongs to this
 * Cluster. MySQL Shell connects to all of those addresses.
 */
export class MemberRestrictedMysqlShell extends Shell {
  readonly #options: ConfinedShellOptions;

  constructor(options: ConfinedShellOptions) {
    super(options);
    this.#options = options;
  }

  override async run(
    call: ShellCall,
    session: Endpoint,
    signal: AbortSignal,
  ): Promise<ShellOutcome> {
    const failure = await this.#findRefusalReason(call, session).then(
      (message) => message === undefined ? undefined : { kind: "incompatible" as const, message },
      (error: unknown) => ({ kind: "unreachable" as const, message: describeError(error) }),
    );
    if (failure === undefined) return await super.run(call, session, signal);
    const message = `MySQL Shell was not started: ${failure.message}`;
    return { ok: false, failure: { ...failure, message }, output: parseShellOutput("") };
  }

  async #findRefusalReason(call: ShellCall, session: Endpoint): Promise<string | undefined> {
    const endpoints = "target" in call ? [session, call.target] : [session];
    const outside = endpoints.find((one) =>
      podNameOfMember(this.#options.identity, one) === undefined
    );
    if (outside !== undefined) {
      return `${outside.host}:${outside.port} is not a member of this Cluster`;
    }
    // "create-cluster" needs no metadata check: it replaces any metadata from a restored backup.
    if (call.type === "create-cluster") return undefined;
    const { primary = formatEndpoint(session), refusal } = await this.#inspect(
      formatEndpoint(session),
    );
    if (refusal !== undefined || primary === formatEndpoint(session)) return refusal;
    // MySQL Shell also reads the metadata on the primary, so check the primary's copy too.
    return (await this.#inspect(primary)).refusal;
  }

  async #inspect(at: string): Promise<{ primary?: string | undefined; refusal?: string }> {
    const { identity, local } = this.#options;
    const localSession = at === formatEndpoint(ownEndpoint(identity)) ? local.session : undefined;
    const session: Session = localSession ?? await openPeerSession(at, this.#options);
    try {
      const member = await readMemberFacts(session);
      const { groupName, metadata } = await readGtidsAndMetadata(session);
      const foreignMember = member.members.find((row) =>
        row.host !== "" && !isMemberAddress(identity, addressOf(row))
      );
      if (foreignMember !== undefined) {
        return {
          refusal: `the group contains ${
            addressOf(foreignMember)
          }, which is not a member of this Cluster`,
        };
      }
      const running = stateOf(member) === "ONLINE" ? groupName : "";
      const foreign = metadata && describeForeignMetadata(metadata, running, identity);
      if (foreign !== undefined) {
        return { refusal: `mysql_innodb_cluster_metadata on ${at} ${foreign}` };
      }
      const primaries = primariesOf(member).map(addressOf);
      return { primary: primaries.includes(at) ? at : primaries[0] };
    } finally {
      if (localSession === undefined) session.close();
    }
  }
}
