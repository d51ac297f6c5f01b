// On a secondary, checks that the primary Service leads to the primary, and asks the main loop for a
// switchover to this member if it does not (decide/take-over.ts). Each secondary judges only its own
// fitness, and the Lease lets one of them act. Outside the group, checks whether a rejoin should wait
// for that.

import { readInstanceReport } from "../../api/agent/instance-report.ts";
import { reportsLag } from "../../api/agent/lag.ts";
import { isReadyIgnoringSidecars, isUnreadyIgnoringSidecars } from "../../api/cluster/sidecars.ts";
import { services } from "../../api/kinds.ts";
import { AGENT_USER } from "../../api/names.ts";
import { killClientConnections } from "../../mysql/clients/connections.ts";
import type { MemberFacts, ViewMember } from "../../mysql/queries.ts";
import type { LeaseLock } from "../../runtime/lease.ts";
import type { ActionRunner } from "../act/actor.ts";
import { MemberSessions, type MemberSessionsOptions } from "../act/switchover/sessions.ts";
import { chooseSwitchoverTarget, findServiceObstacle } from "../act/switchover/target.ts";
import type { ContextFields } from "../context.ts";
import { isOnline, isPrimary, ownMemberRow, primariesOf } from "../decide/facts.ts";
import { decideTakeOverDelay } from "../decide/take-over.ts";
import type { ExpulsionObserver } from "../observe/expulsion.ts";
import { isApiRefusal, readMemberPod } from "../observe/pods.ts";
import { POD_NAME_LABEL } from "../publish/roles.ts";
import { podNameOfMember } from "../settings.ts";
import type { Task, TaskDeclaration, TaskView } from "./task.ts";

type Options = MemberSessionsOptions & ContextFields<"client" | "log" | "primaryService"> & {
  readonly actor: Pick<ActionRunner, "takeOver">;
  readonly expulsion: Pick<ExpulsionObserver, "isSuspected">;
  readonly lease: Pick<LeaseLock, "observe">;
};

const FAST_INTERVAL_MS = 1_000;
/** Lets a secondary that does not lag go first. */
const LAGGING_DELAY_MS = 5_000;
/** Covers an election, the expiry of the Lease and a switchover. */
const MAX_REJOIN_DELAY_MS = 35_000;
const REPEAT_WINDOW_MS = 600_000;

export class StrandedPrimaryCheck implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "take-over",
    runsOn: "any",
    whilePaused: "skip",
    writes: ["closes the clients of a primary that this member has taken over from"],
    intervalMs: 10_000,
    retryMs: 2_000,
    activity: "checking that the primary Service leads to the primary",
    testedBy: "integration/agent-take-over.test.ts",
  };
  /** The other agents and the operator report an unreachable API server or member. */
  readonly isExpected = (error: unknown): boolean => !isApiRefusal(error);
  readonly #options: Options;
  readonly #closing = new AbortController();
  /** `agent` identifies the primary and one run of its agent, so that a restart gets its own time. */
  #suspicion: { readonly agent: string; readonly since: number } | undefined;
  #stranded: ViewMember | undefined;
  /** The UUID of the primary that was ready and selected in the last run. */
  #routed: string | undefined;
  #tookOverAt = -Infinity;
  #outsideSince: number | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  isNeeded(): boolean {
    return this.#options.primaryService !== null;
  }

  rerunKey({ local }: TaskView): string | undefined {
    const isMember = local.server === "up" && isOnline(local.member);
    if (!isMember) return "outside";
    return `${primariesOf(local.member)[0]?.uuid} ${this.#options.expulsion.isSuspected}`;
  }

  async run({ local }: TaskView): Promise<number | void> {
    try {
      const isMember = local.server === "up" && isOnline(local.member);
      return await (isMember ? this.#runAsMember(local.member) : this.#runOutside());
    } catch (error) {
      this.standDown();
      throw error;
    }
  }

  standDown(): void {
    this.#suspicion = this.#routed = undefined;
    this.#options.actor.takeOver = undefined;
  }

  close(): void {
    this.#closing.abort();
  }

  async #runOutside(): Promise<number | void> {
    const { actor, clock } = this.#options;
    const at = clock.monotonic();
    this.#outsideSince ??= at;
    this.#suspicion = this.#routed = undefined;
    const isAwaited = at - this.#outsideSince < MAX_REJOIN_DELAY_MS && await this.#isServiceDead();
    actor.takeOver = isAwaited ? { type: "awaited", at } : undefined;
    if (isAwaited) return FAST_INTERVAL_MS;
  }

  async #runAsMember(member: MemberFacts): Promise<number | void> {
    const { actor, clock, expulsion, lease } = this.#options;
    const at = clock.monotonic();
    this.#outsideSince = undefined;
    const [primary] = primariesOf(member);
    const own = ownMemberRow(member);
    if (own === undefined || isPrimary(member)) return await this.#finish(member);
    const isDue = primary !== undefined && await this.#check(primary, own);
    actor.takeOver = isDue ? { type: "due", uuid: primary.uuid, at } : undefined;
    const isInDoubt = primary === undefined || this.#suspicion !== undefined;
    // A hung agent may hold the Lease, whose expiry is counted from the first read. A peer that does
    // not answer is the earliest sign of a crash.
    if (isInDoubt || expulsion.isSuspected) await lease.observe(this.#closing.signal);
    if (isInDoubt) return FAST_INTERVAL_MS;
  }

  /** Whether this member should take over now. */
  async #check(primary: ViewMember, own: ViewMember): Promise<boolean> {
    const { clock, identity, log } = this.#options;
    const { signal } = this.#closing;
    const name = podNameOfMember(identity, primary);
    const pod = name === undefined ? undefined : await readMemberPod(this.#options, name, signal);
    // A missing Service is not the primary's fault.
    const selected = this.#routed === primary.uuid ? name : await this.#readSelectedPod() ?? name;
    const delayMs = pod && decideTakeOverDelay({
      now: clock.now(),
      pod,
      isSelected: selected === name,
      isRepeat: clock.monotonic() - this.#tookOverAt < REPEAT_WINDOW_MS,
    });
    this.#routed = delayMs === undefined ? primary.uuid : undefined;
    if (delayMs === undefined) {
      this.#suspicion = this.#stranded = undefined;
      return false;
    }
    const container = pod?.status?.initContainerStatuses?.find(({ name }) => name === "agent");
    const agent = `${primary.uuid} ${container?.containerID}`;
    if (this.#suspicion?.agent !== agent) this.#suspicion = { agent, since: clock.monotonic() };
    const overdueMs = clock.monotonic() - this.#suspicion.since - delayMs;
    if (overdueMs < 0 || !await this.#mayServe(own, overdueMs)) return false;
    if (this.#stranded === undefined) {
      log.warn("the primary Service does not lead to the primary; taking over", { primary: name });
    }
    this.#stranded = primary;
    return true;
  }

  /** For a member outside the group. A failed take-over returns the Service to an unready Pod. */
  async #isServiceDead(): Promise<boolean> {
    const { clock, identity } = this.#options;
    const name = await this.#readSelectedPod();
    if (!name) return false;
    if (name === identity.podName) return true;
    const pod = await readMemberPod(this.#options, name, this.#closing.signal);
    return pod !== undefined && isUnreadyIgnoringSidecars(pod, clock.now());
  }

  /** Undefined if the Service does not exist. */
  async #readSelectedPod(): Promise<string | undefined> {
    const { client, identity: { namespace }, primaryService } = this.#options;
    const ref = { namespace, name: primaryService ?? "" };
    const service = await client.of(services).get(ref, this.#closing.signal);
    return service && (service.spec.selector?.[POD_NAME_LABEL] ?? "");
  }

  /** Whether this member is fit, and the Service would lead to it. */
  async #mayServe(own: ViewMember, overdueMs: number): Promise<boolean> {
    const { clock, identity } = this.#options;
    const { signal } = this.#closing;
    const pod = await readMemberPod(this.#options, identity.podName, signal);
    if (pod === undefined || !isReadyIgnoringSidecars(pod, clock.now())) return false;
    if (reportsLag(readInstanceReport(pod)) && overdueMs < LAGGING_DELAY_MS) return false;
    const { target } = await chooseSwitchoverTarget(this.#options, [own], signal);
    return target !== undefined && !await findServiceObstacle(this.#options, own, signal);
  }

  /**
   * Closes the former primary's clients, which its own agent would do. A failure is retried, because
   * that server refuses every query until the switchover has ended on it too.
   */
  async #finish({ members }: MemberFacts): Promise<void> {
    const { clock, log } = this.#options;
    this.standDown();
    if (!members.some(({ uuid }) => uuid === this.#stranded?.uuid)) this.#stranded = undefined;
    if (this.#stranded === undefined) return;
    this.#tookOverAt = clock.monotonic();
    const sessions = new MemberSessions(this.#options);
    const closed = await sessions.get(this.#stranded)
      .then((session) => killClientConnections(session, AGENT_USER))
      .finally(() => sessions.close());
    log.info("closed the former primary's clients", { closed });
    this.#stranded = undefined;
  }
}
