// Sets the number of workers before an action starts the group's applier
// (mysql/replication/workers.ts).

import { describeError } from "../../base/errors.ts";
import { DEFAULT_WORKERS } from "../../mysql/config/sizing.ts";
import { hasCascadingKeys, readWorkers, setWorkers } from "../../mysql/replication/workers.ts";
import type { Session } from "../../mysql/session.ts";
import type { AgentAction } from "../decide/actions.ts";
import type { Facts } from "../decide/facts.ts";
import { findRunningGroup } from "../decide/group.ts";
import { withPeerSession } from "../observe/peers.ts";
import type { ActionDependencies } from "./call.ts";
import { STARTING_ACTIONS } from "./garbage-collection.ts";

/** Never throws, because healing comes first. tasks/applier-workers.ts checks the result. */
export async function alignWorkers(
  { type }: AgentAction,
  facts: Facts,
  options: ActionDependencies,
): Promise<void> {
  if (!STARTING_ACTIONS.has(type) && type !== "apply-received") return;
  const warn = (error: unknown): void =>
    options.log.warn("cannot decide the applier's workers", { err: describeError(error) });
  // The group may have a key that this server has yet to apply.
  const group = findRunningGroup(facts);
  const source = group.type === "group" ? group.primary : undefined;
  const needsOne = await Promise.all([
    options.local.withSession(hasCascadingKeys),
    source !== undefined && withPeerSession(source, options, hasCascadingKeys),
  ]).then((answers) => answers.includes(true), (error: unknown) => {
    warn(error);
    return true; // one worker is never wrong
  });
  const myCnf = await options.serverFiles().then(({ written }) => written.text, () => "");
  const align = async (session: Session): Promise<void> => {
    const { chosen, next } = await readWorkers(session, myCnf);
    const wanted = chosen ?? (needsOne ? 1 : DEFAULT_WORKERS);
    if (wanted !== next) await setWorkers(session, wanted);
  };
  // In a reboot, MySQL Shell also rejoins the other members.
  const peers = facts.peers.filter(({ reachable }) => reachable && type === "reboot-cluster");
  await Promise.all([
    options.local.withSession(align).catch(warn),
    ...peers.map(({ address }) => withPeerSession(address, options, align).catch(warn)),
  ]);
}
