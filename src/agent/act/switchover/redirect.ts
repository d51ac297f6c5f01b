// Moves applications to the future primary before a switchover, so that they see a pause instead of
// errors:
//   1. The future primary holds new connections (mysql/clients/hold.ts).
//   2. The primary Service is pointed to that member.
//   3. Once the Service routes there, the old primary's connections are closed between transactions.
//   4. After the switchover the hold ends. If the switchover failed, the Service is first pointed
//      back, and the held connections are closed.
//
// If the agent dies before step 4, the future primary's agent performs it
// (tasks/abandoned-redirect.ts).

import { unreadySidecars } from "../../../api/cluster/sidecars.ts";
import { pods } from "../../../api/kinds.ts";
import { pollUntil } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { holdNewClients, removeHold, tryLockHold } from "../../../mysql/clients/hold.ts";
import { readMemberFacts, type ViewMember } from "../../../mysql/queries.ts";
import { type Session, SqlError } from "../../../mysql/session.ts";
import type { Endpoint } from "../../../mysql/shell/request.ts";
import type { ContextFields } from "../../context.ts";
import { isOnline, primariesOf } from "../../decide/facts.ts";
import { openAgentSession } from "../../observe/peers.ts";
import type { RoleLabelWriter, ServiceMoveOptions } from "../../publish/roles.ts";
import { podNameOfMember } from "../../settings.ts";
import { IdleConnectionCloser, type IdleConnectionCloserOptions } from "./idle-closer.ts";
import { MemberSessions } from "./sessions.ts";

export type ClientRedirectOptions = IdleConnectionCloserOptions & ContextFields<"client"> & {
  readonly roles: Pick<RoleLabelWriter, "pointServiceToPrimary">;
};

/** kube-proxy can delay a change by its minSyncPeriod of 1 s. */
const ROUTING_TIMEOUT_MS = 2_000;
const PROBE_TIMEOUT_MS = 500;
const POLL_INTERVAL_MS = 20;
/** How long the switchover's start waits for running transactions. They may still finish later. */
const CLOSE_TIMEOUT_MS = 250;
/** How long the hold stays while the new primary applies its backlog. */
const WRITABLE_TIMEOUT_MS = 10_000;

/**
 * Group Replication promotes only a member of the group's lowest version. It compares release
 * series, and on 8.0 also patch releases.
 */
export function areInterchangeableVersions(one: string, other: string): boolean {
  const compared = (version: string): string | undefined =>
    /^8\.0\.\d+|^\d+\.\d+/.exec(version)?.[0];
  return compared(one) === compared(other);
}

export class ClientRedirect {
  readonly #options: ClientRedirectOptions;
  readonly #primary: ViewMember;
  readonly #target: ViewMember;
  readonly #sessions: MemberSessions;
  readonly #closer: IdleConnectionCloser;
  #mayHold = false;
  #ending: Promise<void> | undefined;

  constructor(options: ClientRedirectOptions, primary: ViewMember, target: ViewMember) {
    this.#options = options;
    this.#primary = primary;
    this.#target = target;
    this.#sessions = new MemberSessions(options);
    this.#closer = new IdleConnectionCloser(options, primary);
  }

  /** Performs steps 1 to 3. Never throws, because a switchover also works without them. */
  async begin(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#options;
    try {
      const [session, primary] = await Promise.all([
        this.#sessions.get(this.#target),
        this.#sessions.get(this.#primary).then(readMemberFacts),
        this.#closer.prepare(),
        this.#requireReachableTarget(signal),
      ]);
      const { version, viewId } = await readMemberFacts(session);
      if (!areInterchangeableVersions(version, primary.version)) {
        throw new Error(`MySQL may refuse a switchover from ${primary.version} to ${version}`);
      }
      this.#mayHold = true;
      if (!await holdNewClients(session)) throw new Error("the target cannot hold connections");
      const heldAt = clock.monotonic();
      await routeTo(this.#options, { member: this.#target, viewId, isEarly: true }, signal);
      const routingMs = Math.round(clock.monotonic() - heldAt);
      await this.#closer.closeAll(CLOSE_TIMEOUT_MS, signal);
      const durationMs = Math.round(clock.monotonic() - heldAt);
      log.info("clients moved to the future primary", { routingMs, durationMs });
      void this.#closer.keepClosing(signal);
    } catch (error) {
      log.warn("cannot move clients before the switchover", {
        err: describeError(error),
      });
    }
  }

  // A Service does not route to an unready Pod, so moving it early would only block new clients.
  async #requireReachableTarget(signal: AbortSignal): Promise<void> {
    const { client, identity } = this.#options;
    const name = podNameOfMember(identity, this.#target);
    if (name === undefined) return;
    const pod = await client.of(pods).get({ namespace: identity.namespace, name }, signal);
    if (pod && unreadySidecars(pod).length > 0) throw new Error(`${name} has an unready sidecar`);
  }

  /** Performs step 4, once. Never throws. */
  end(signal: AbortSignal): Promise<void> {
    return this.#ending ??= this.#end(signal);
  }

  async #end(signal: AbortSignal): Promise<void> {
    this.#closer.close();
    try {
      if (!this.#mayHold) return;
      await endRedirect(this.#options, await this.#sessions.get(this.#target), signal);
    } catch (error) {
      this.#options.log.warn("cannot end the connection hold; the target's agent will", {
        err: describeError(error),
      });
    } finally {
      this.#sessions.close();
    }
  }
}

/**
 * Points the primary Service to the current primary, and then removes the hold from the session's
 * server. Does nothing while another agent has the hold's lock. The caller must close the session.
 * @throws if the server knows no primary, or if a statement or an API request fails
 */
export async function endRedirect(
  options: ClientRedirectOptions,
  session: Session,
  signal: AbortSignal,
): Promise<void> {
  const { clock } = options;
  if (!await tryLockHold(session) || !(await readMemberFacts(session)).holdsClients) return;
  const deadline = clock.monotonic() + WRITABLE_TIMEOUT_MS;
  // A switchover can still complete after MySQL Shell has failed. So repeat until the primary is
  // the one that the Service was last pointed to.
  for (let routedTo: string | undefined;;) {
    const { isReadOnly, isSelf, ...primary } = await readPrimary(session);
    const { uuid } = primary.member;
    if (uuid !== routedTo) {
      const confirm = async (): Promise<boolean> =>
        (await readPrimary(session)).member.uuid === uuid;
      await routeTo(options, { ...primary, confirm, skipsWait: isSelf }, signal);
      routedTo = uuid;
    } else if (isSelf && isReadOnly && clock.monotonic() < deadline) {
      await clock.sleep(POLL_INTERVAL_MS, signal);
    } else return await removeHold(session);
  }
}

async function readPrimary(
  session: Session,
): Promise<{ member: ViewMember; viewId: string; isSelf: boolean; isReadOnly: boolean }> {
  const facts = await readMemberFacts(session);
  const [member] = isOnline(facts) ? primariesOf(facts) : [];
  if (member === undefined) throw new Error("the member knows no primary");
  const { superReadOnly: isReadOnly, uuid, viewId } = facts;
  return { member, viewId, isSelf: member.uuid === uuid, isReadOnly };
}

type Route = ServiceMoveOptions & {
  readonly member: ViewMember;
  readonly viewId: string;
  readonly skipsWait?: boolean;
};

// Points the primary Service to the member, and waits until a connection through it arrives there.
// That tests only this node's kube-proxy, but all nodes receive the change at the same time.
async function routeTo(
  options: ClientRedirectOptions,
  { member, skipsWait, viewId, ...move }: Route,
  signal: AbortSignal,
): Promise<void> {
  const { clock, identity, log, roles } = options;
  const pod = podNameOfMember(identity, member);
  if (pod === undefined) throw new Error(`${member.host} is not a member of this Cluster`);
  await roles.pointServiceToPrimary(pod, viewId, signal, move);
  const service = identity.primaryService;
  if (skipsWait || service === undefined) return;
  const poll = { clock, signal, intervalMs: POLL_INTERVAL_MS, timeoutMs: ROUTING_TIMEOUT_MS };
  const isRouted = async () => await readServerBehindService(options, service) === member.uuid;
  if (await pollUntil(isRouted, poll)) return;
  log.warn("the primary Service does not reach the member yet", { pod });
}

// Returns the UUID of the server that the primary Service routes to; undefined if none answers.
async function readServerBehindService(
  options: ClientRedirectOptions,
  server: Endpoint,
): Promise<string | undefined> {
  try {
    using session = await openAgentSession(server, options, PROBE_TIMEOUT_MS);
    return String((await session.query("SELECT @@server_uuid behind"))[0]?.behind);
  } catch (error) {
    if (error instanceof SqlError) return undefined;
    throw error;
  }
}
