// Pure: keeps a channel's errors visible while the agent retries. MySQL clears a thread's error when
// the thread starts, so a broken channel would look healthy after each retry.

import type { Channel } from "../../../mysql/replication/channel.ts";

export type ChannelObservation = {
  readonly channel: Channel | undefined;
  /** The source's transactions that have been applied. */
  readonly applied: string;
};

/** An applier's error lasts until it applies something, and a receiver's until it stays connected. */
export function withUnresolvedErrors(
  { applied, channel }: ChannelObservation,
  before: ChannelObservation | undefined,
  isReceiverNew: boolean,
): Channel | undefined {
  if (channel === undefined || before?.channel === undefined) return channel;
  const { applier, receiver } = channel;
  const applierError = applied === before.applied ? before.channel.applier.error : "";
  const receiverError = isReceiverNew || !receiver.isRunning ? before.channel.receiver.error : "";
  return {
    ...channel,
    applier: { ...applier, error: applier.error || applierError },
    receiver: { ...receiver, error: receiver.error || receiverError },
  };
}
