// Checks `spec.replica.source` before anything is copied, and explains a failed login.

import { lacksTrust } from "../api/agent/replica.ts";
import type { SourceRequest } from "../api/backup/initial-copy.ts";
import { describeError, TerminalError } from "../base/errors.ts";
import { describeUntrustedSource, readPresentedCa } from "../mysql/presented-ca.ts";
import { SqlError } from "../mysql/session.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import { accessToSource, type CopyContext, withCopySession } from "./context.ts";
import { readServerFacts, type ServerFacts, type SourceFacts } from "./facts.ts";
import { classifyPassword, classifyVerifiedHosts } from "./obstacles.ts";

/** The check has found obstacles. The message has the first one only. */
export class ObstaclesError extends TerminalError {
  readonly obstacles: readonly string[];

  constructor(obstacles: readonly string[]) {
    super(`the Job's log lists ${obstacles.length} obstacles. The first: ${obstacles[0]}`);
    this.obstacles = obstacles;
  }
}

export function assertNoObstacles(obstacles: readonly string[]): void {
  if (obstacles.length > 0) throw new ObstaclesError(obstacles);
}

export function donorOf({ from, replica: { source } }: SourceRequest): Endpoint {
  return { host: from.host ?? source.host, port: from.port ?? source.port };
}

export function formatAddress({ host, port }: Endpoint): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}

/**
 * These logins also verify the donor's identity for a clone, whose own connection checks only the CA.
 * @throws ObstaclesError if a login cannot work, and Error if a retry may help
 */
export async function readSourceFacts(
  context: CopyContext,
  request: SourceRequest,
  signal: AbortSignal,
): Promise<Omit<SourceFacts, "target" | "freeBytes">> {
  const { source: address } = request.replica;
  if (lacksTrust(address)) {
    const refusal = describeUntrustedSource(await readPresentedCa(address, context.clock));
    throw new ObstaclesError([`Cannot read ${formatAddress(address)}: ${refusal}`]);
  }
  assertNoObstacles(classifyVerifiedHosts(request.replica.source, donorOf(request).host));
  const passwordBytes = Buffer.byteLength(context.sourceLogin.password.reveal());
  const read = async (server: Endpoint): Promise<ServerFacts> => {
    try {
      return await withCopySession(accessToSource(context, server), readServerFacts, signal);
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      const { isPermanent, remedy } = classifyLoginFailure(error, request.replica.peer);
      const message = `Cannot read ${formatAddress(server)}: ${describeError(error)}. ${remedy}`;
      const others = classifyPassword(passwordBytes);
      if (isPermanent || others.length > 0) throw new ObstaclesError([`${message}.`, ...others]);
      throw new Error(message);
    }
  };
  const donor = await read(donorOf(request));
  const isSame = formatAddress(donorOf(request)) === formatAddress(request.replica.source);
  const source = isSame ? donor : await read(request.replica.source);
  // Two addresses may lead to one server.
  const isAlias = source.variables.server_uuid === donor.variables.server_uuid &&
    source.variables.server_id === donor.variables.server_id;
  return { ...request, donor: isAlias ? source : donor, source, passwordBytes };
}

function classifyLoginFailure(
  { cause, errno }: SqlError,
  isPeer: boolean,
): { readonly remedy: string; readonly isPermanent: boolean } {
  const { code, message = "" } = (cause ?? {}) as { code?: string; message?: string };
  if (code === "HANDSHAKE_NO_SSL_SUPPORT") {
    const remedy =
      "TLS is required. Set ssl_cert and ssl_key there, and run ALTER INSTANCE RELOAD TLS";
    return { remedy, isPermanent: true };
  }
  if (code === "HANDSHAKE_SSL_ERROR" && /cert/i.test(message)) {
    const remedy = "Correct caBundle, verifyIdentity or host in spec.replica.source";
    return { remedy, isPermanent: true };
  }
  if (errno === undefined) {
    const remedy = "Check the host and port, and the source's firewall or ipAllowlist";
    return { remedy, isPermanent: false };
  }
  const remedy = isPeer
    ? "Set spec.replica with peer: true at the other site, with the same password"
    : "Correct credentialsSecret, or run CREATE USER ... IDENTIFIED BY ... at the source";
  return { remedy, isPermanent: false };
}
