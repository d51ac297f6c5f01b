// Measures whether this member gains on the group, and asks for a write limit in its report if it
// does not. That applies in a catch-up, in distributed recovery, and while a rolling restart needs a
// current secondary for its switchover.

import { WRITE_LIMIT_RENEWAL_MS } from "../../../api/agent/instance-report.ts";
import { formatTime } from "../../../base/clock.ts";
import { CATCH_UP_CHANNEL } from "../../../mysql/replication/catch-up-channel.ts";
import { readChannel } from "../../../mysql/replication/channel.ts";
import { KeptSession } from "../../../mysql/kept-session.ts";
import type { Session } from "../../../mysql/session.ts";
import type { Endpoint } from "../../../mysql/shell/request.ts";
import type { ContextFields } from "../../context.ts";
import { isPrimary, primariesOf, stateOf } from "../../decide/facts.ts";
import { decidePursuit, deriveCurrentLimit, NO_PURSUIT } from "../../decide/write-limit.ts";
import { BUSY_TIMEOUT_MS, readGap } from "../../observe/gap.ts";
import { openAgentSession } from "../../observe/peers.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import { podNameOfMember } from "../../settings.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "../task.ts";
import { allowsWriteLimit } from "./observer.ts";

type Options = ContextFields<"clock" | "identity" | "login" | "open">;

export class WriteLimitRequester implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "write-limit-request",
    runsOn: "any",
    whilePaused: "observe",
    writes: [],
    intervalMs: 1_000,
    activity: "measuring whether this member gains on the group",
  };
  readonly #options: Options;
  #pursuit = NO_PURSUIT;
  /** The member to compare with. "channel" stands for the catch-up's source. */
  #leader: Endpoint | "channel" | undefined;
  /** The sessions, by address. */
  readonly #sessions = new Map<string, KeptSession>();

  constructor(options: Options) {
    this.#options = options;
  }

  get report(): InstanceReportTaskFields {
    const { clock } = this.#options;
    const limit = deriveCurrentLimit(this.#pursuit, clock.monotonic());
    if (limit === undefined) return {};
    const now = clock.now();
    const renewedAt = formatTime(now - now % WRITE_LIMIT_RENEWAL_MS);
    return { writeLimit: { quota: limit.quota, renewedAt } };
  }

  observe(view: TaskView): void {
    const { cluster, local } = view;
    if (!allowsWriteLimit(view)) return this.#reset();
    // An overloaded server misses a poll now and then.
    if (local.server !== "up") return local.isSlow ? undefined : this.#reset();
    const { data, member } = local;
    const [primary] = primariesOf(member);
    const next = cluster?.switchover?.restartNext;
    const isAwaited = next !== undefined && primary !== undefined && !isPrimary(member) &&
      next === podNameOfMember(this.#options.identity, primary);
    if (stateOf(member) === "RECOVERING" || isAwaited) this.#leader = primary;
    else if (stateOf(member) === "ONLINE" || data?.awaitsClone) this.#reset();
    else this.#leader = data?.hasCatchUpChannel ? "channel" : undefined;
  }

  isNeeded(): boolean {
    return this.#leader !== undefined || this.#sessions.size > 0;
  }

  readonly isExpected = isLostConnection;

  async run(): Promise<void> {
    const { clock, identity } = this.#options;
    if (this.#leader === undefined) return this.close();
    const local = await this.#sessionTo(identity.local);
    const leader = this.#leader === "channel" ? await readCatchUpSource(local) : this.#leader;
    if (leader === undefined) return;
    const sample = await readGap({ local, source: await this.#sessionTo(leader) }, clock);
    this.#pursuit = decidePursuit(this.#pursuit, sample);
  }

  close(): void {
    for (const session of this.#sessions.values()) session.close();
    this.#sessions.clear();
  }

  #reset(): void {
    this.#leader = undefined;
    this.#pursuit = NO_PURSUIT;
  }

  #sessionTo({ host, port }: Endpoint): Promise<Session> {
    const session = this.#sessions.getOrInsert(`${host}:${port}`, new KeptSession());
    return session.get(() => openAgentSession({ host, port }, this.#options, BUSY_TIMEOUT_MS));
  }
}

async function readCatchUpSource(session: Session): Promise<Endpoint | undefined> {
  const channel = await readChannel(session, CATCH_UP_CHANNEL);
  return channel?.applier.isRunning ? channel.address : undefined;
}
