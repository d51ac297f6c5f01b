// Applies a member's binary logs to the local server, outside the group, until the server may join.
// The channel is opened under the Lease, so that no other agent's MySQL Shell is joining the server.
// The catch-up itself runs without the Lease.

import { Buffer } from "node:buffer";
import { MAX_SOURCE_PASSWORD_BYTES } from "../../../api/cluster/replica-fields.ts";
import { AGENT_USER } from "../../../api/names.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { readApplierBlockers } from "../../../mysql/clients/applier-blockers.ts";
import { readGtidsAndMetadata, readMemberFacts } from "../../../mysql/queries.ts";
import { readRecoveryChannelCredentials } from "../../../mysql/replication/recovery-credentials.ts";
import {
  CATCH_UP_CHANNEL,
  openCatchUpChannel,
  removeCatchUpChannel,
} from "../../../mysql/replication/catch-up-channel.ts";
import { readChannel, restartReceiver, stopReceiver } from "../../../mysql/replication/channel.ts";
import { GtidSet } from "../../../mysql/replication/gtid.ts";
import type { Login, Session } from "../../../mysql/session.ts";
import { purgeAppliedRelayLog } from "../../../mysql/statements.ts";
import {
  assessCatchUp,
  decideReceiving,
  deriveStuckFinding,
  type GapSample,
  TREND_WINDOW_MS,
} from "../../decide/catch-up.ts";
import { type Facts, isOnline } from "../../decide/facts.ts";
import { BUSY_TIMEOUT_MS, type GapSessions, readGap } from "../../observe/gap.ts";
import { openAgentSession, parseAddress } from "../../observe/peers.ts";
import { type ActionContext, ActionError, assertLeaseHeld } from "../call.ts";
import { prepareForCopy, readTrustedCaFile, waitForNextPoll } from "./steps.ts";

const POLL_INTERVAL_MS = 500;
/** The relay log may hold this many binary logs, which is normally a sixteenth of the volume. */
const RELAY_LOG_LIMIT_IN_FILES = 4;
/** MySQL deletes a relay log only when it is applied, so the limit must cover several of them. */
const MIN_RELAY_LOG_LIMIT_BYTES = 256 * 2 ** 20;

/** @throws ActionError, SqlError */
export async function catchUpWith(
  address: string,
  facts: Facts,
  context: ActionContext,
): Promise<void> {
  const { options, permit } = context;
  const account = await options.login();
  const server = parseAddress(address);
  const spec = facts.cluster?.spec;
  // Without the spec, the container may be a small one.
  const memoryLimit = spec
    ? quantityValue(spec.resources?.server?.limits?.["memory"] ?? 0) || undefined
    : 0;
  const local = await openAgentSession(options.identity.local, options, BUSY_TIMEOUT_MS);
  let source: Session | undefined;
  try {
    source = await openAgentSession(server, options, BUSY_TIMEOUT_MS);
    await prepareForCopy(local, facts);
    const caFile = await readTrustedCaFile(local, account);
    const login = await readChannelLogin(source, account);
    assertLeaseHeld(permit);
    await openCatchUpChannel(
      local,
      { ...server, caFile, verifyIdentity: false },
      login,
      memoryLimit,
    );
    await permit.release();
    await watchCatchUp({ local, source }, address, context);
    await purgeAppliedRelayLog(local);
  } finally {
    source?.close();
    // If this fails, the next decision removes the channel.
    await closeChannel(local).catch(() => {});
    local.close();
  }
}

// A channel silently truncates a long password. The source's recovery account has a short one, but
// is only the second choice, because every join through MySQL Shell changes that password.
async function readChannelLogin(source: Session, agent: Login): Promise<Login> {
  if (Buffer.byteLength(agent.password.reveal()) <= MAX_SOURCE_PASSWORD_BYTES) return agent;
  const recovery = await readRecoveryChannelCredentials(source);
  if (recovery !== undefined) return recovery;
  throw new ActionError(
    "other",
    "the catch-up's source has no recovery account, and the agents' password exceeds the " +
      `${MAX_SOURCE_PASSWORD_BYTES} bytes that replication allows. Put a shorter one into its Secret`,
  );
}

async function closeChannel(session: Session): Promise<void> {
  const { applierError, conflict } = await readGtidsAndMetadata(session);
  await (conflict || applierError
    ? stopReceiver(session, CATCH_UP_CHANNEL)
    : removeCatchUpChannel(session));
}

async function watchCatchUp(
  { local, source }: GapSessions,
  address: string,
  context: ActionContext,
): Promise<void> {
  const { options: { clock, login }, permit } = context;
  const [{ fileBytes = 0 } = {}] = await local.query("SELECT @@global.max_binlog_size fileBytes");
  const limitBytes = Math.max(
    MIN_RELAY_LOG_LIMIT_BYTES,
    RELAY_LOG_LIMIT_IN_FILES * Number(fileBytes),
  );
  const samples: GapSample[] = [];
  let isReceiving = true;
  for (;;) {
    // A source that has left may hold transactions that a reboot of the group is about to discard.
    if (!isOnline(await readMemberFacts(source))) {
      throw new ActionError("unreachable", `the catch-up's source ${address} has left the group`);
    }
    const channel = await readChannel(local, CATCH_UP_CHANNEL);
    const error = channel?.applier.error || channel?.receiver.error;
    if (error || !channel?.applier.isRunning) {
      const cause = error || "its channel was stopped";
      throw new ActionError("other", `the catch-up from ${address} failed: ${cause}`);
    }
    const { mine, ...sample } = await readGap({ local, source }, clock);
    samples.push(sample);
    while (sample.at - (samples[1] ?? sample).at >= TREND_WINDOW_MS) samples.shift();
    const { isStuck, mayJoin, progress } = assessCatchUp(samples, sample);
    if (mayJoin) return;
    const findings = isStuck
      ? [deriveStuckFinding(await readApplierBlockers(local, AGENT_USER))]
      : [];
    permit.report({ progress, findings });
    const isApplied = mine.contains(new GtidSet(channel.received));
    const wanted = decideReceiving({
      bytes: channel.relayLogBytes ?? 0,
      limitBytes,
      isApplied,
      isReceiving,
    });
    if (wanted && !isReceiving) {
      const account = await readChannelLogin(source, await login());
      await restartReceiver(local, account, undefined, CATCH_UP_CHANNEL);
    }
    if (!wanted && isReceiving) await stopReceiver(local, CATCH_UP_CHANNEL);
    isReceiving = wanted;
    await waitForNextPoll(POLL_INTERVAL_MS, context);
  }
}
