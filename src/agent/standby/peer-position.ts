// Reads the GTID set of the peer site for the log purge. Every member asks the peer itself, because
// any member can become the primary from which the peer replicates.

import type { ReplicaSpec } from "../../api/cluster/replica-fields.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import type { DataFacts } from "../../mysql/queries.ts";
import { internalGtids } from "./decide/facts.ts";
import type { SourceObserverOptions } from "./source-observer.ts";

const TIMEOUTS = { connectTimeoutMs: 4_000, queryTimeoutMs: 4_000 };

/** @throws if the peer does not answer */
export async function readPeerSiteGtids(
  spec: ReplicaSpec,
  { clock, credentials, openSource }: Omit<SourceObserverOptions, "runDirectory">,
): Promise<string> {
  const { host, port } = spec.source;
  const login = await credentials.login(spec);
  using session = await openSource({ server: { host, port }, login, clock, ...TIMEOUTS });
  return await readExecutedGtids(session);
}

/** The peer site skips this site's internal transactions. */
export function skippedByPeerSite({ executed, groupName, metadata }: DataFacts): string {
  return metadata?.site ? internalGtids(groupName, metadata.site, executed) : "";
}
