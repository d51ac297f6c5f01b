// Reports the running members that this agent cannot connect to. A member that is missing from the
// group is tested in every run. The others take turns, because a new firewall rule often spares the
// open connections, and would show only at the next failure.
//
// If the server of a member in the state Unknown answers, and its running agent fails its probe without
// signalling that it lacks the API server, the fault is that agent's.

import { readInstanceReport } from "../../../api/agent/instance-report.ts";
import { isServerUp, type PeerFault } from "../../../api/agent/unreachable.ts";
import { podName } from "../../../api/names.ts";
import type { ContextFields } from "../../context.ts";
import { classifyOrdinals } from "../../decide/addresses.ts";
import { readMemberPod } from "../../observe/pods.ts";
import {
  type ConnectionFault,
  findConnectionFault,
  type ReachabilityOptions,
} from "../../observe/reachability.ts";
import type { InstanceReportTaskFields } from "../../publish/report.ts";
import type { Task, TaskDeclaration, TaskView } from "../task.ts";

type Options = ReachabilityOptions & ContextFields<"client" | "identity" | "log">;

/** `server` identifies one run of the peer's mysqld. */
type Suspicion = { readonly server: string; readonly since: number; reported?: PeerFault };

const TURN_MS = 15_000;
/** Longer than a restart takes to show in a report, and than the usual DNS cache. */
const REPORT_AFTER_MS = 30_000;
/** The operator itself waits longer before it uses this report. */
const REPORT_AGENT_AFTER_MS = 6_000;
const AGENT_FAULT: ConnectionFault = { step: "agent", detail: "" };

export class PeerConnectionChecker implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "peer-connections",
    runsOn: "server",
    whilePaused: "run",
    writes: [],
    intervalMs: 3_000,
    activity: "testing the connections to the other members",
  };
  readonly #options: Options;
  readonly #closing = new AbortController();
  readonly #suspicions = new Map<number, Suspicion>();
  #turn = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  get report(): InstanceReportTaskFields {
    const faults = [...this.#suspicions.values()].flatMap(({ reported }) => reported ?? []);
    return { unreachable: faults.toSorted((a, b) => a.pod < b.pod ? -1 : 1) };
  }

  async run({ cluster, local, spec }: TaskView): Promise<void> {
    const { clock, identity } = this.#options;
    const members = spec?.members ?? 0;
    const presence = classifyOrdinals(identity, local, members);
    // Each agent counts from its own ordinal, so that every member is tested in every turn.
    const peers = Array.from({ length: members }, (_, n) => (identity.ordinal + 1 + n) % members)
      .filter((ordinal) => ordinal !== identity.ordinal);
    const turn = Math.floor(clock.now() / TURN_MS);
    const inTurn = turn === this.#turn ? undefined : peers[turn % peers.length];
    this.#turn = turn;
    for (const ordinal of this.#suspicions.keys()) {
      if (!peers.includes(ordinal)) this.#suspicions.delete(ordinal);
    }
    const isUnknown = (ordinal: number): boolean =>
      cluster?.unknownPods.includes(podName(identity.clusterName, ordinal)) === true;
    const due = peers.filter((ordinal) =>
      ordinal === inTurn || presence[ordinal] !== "online" || this.#suspicions.has(ordinal)
    );
    await Promise.all(due.map((ordinal) => this.#check(ordinal, isUnknown(ordinal))));
  }

  standDown(): void {
    // The local server also refuses the agent during a switchover, which ends no fault.
    for (const [ordinal, { reported }] of this.#suspicions) {
      if (reported === undefined) this.#suspicions.delete(ordinal);
    }
  }

  close(): void {
    this.#closing.abort();
  }

  async #check(ordinal: number, isUnknown: boolean): Promise<void> {
    const { clock, identity, log } = this.#options;
    const pod = podName(identity.clusterName, ordinal);
    const fault = await findConnectionFault(identity.endpointOf(ordinal), this.#options) ??
      (isUnknown ? AGENT_FAULT : undefined);
    const server = fault && await this.#identifyRunningServer(pod, fault);
    if (fault === undefined || server === undefined) return void this.#suspicions.delete(ordinal);
    const known = this.#suspicions.get(ordinal);
    if (known?.server !== server) {
      return void this.#suspicions.set(ordinal, { server, since: clock.monotonic() });
    }
    const delayMs = fault === AGENT_FAULT ? REPORT_AGENT_AFTER_MS : REPORT_AFTER_MS;
    const isLasting = clock.monotonic() - known.since >= delayMs;
    if (!isLasting || known.reported?.step === fault.step) return;
    known.reported = { pod, ...fault };
    log.warn("a running member is unreachable", known.reported);
  }

  /** Undefined if the peer's mysqld is not running, or if that is unknown. */
  async #identifyRunningServer(name: string, fault: ConnectionFault): Promise<string | undefined> {
    const pod = await readMemberPod(this.#options, name, this.#closing.signal)
      .catch(() => undefined); // without the API server, the fault could not be reported either
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return undefined;
    const agent = pod.status?.initContainerStatuses?.find((one) => one.name === "agent");
    if (fault === AGENT_FAULT && (!agent?.state?.running || agent.ready)) return undefined;
    const report = readInstanceReport(pod);
    return isServerUp(report?.state) ? `${pod.metadata.uid} ${report?.mysqldRestarts}` : undefined;
  }
}
