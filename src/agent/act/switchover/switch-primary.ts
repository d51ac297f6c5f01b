// Performs a switchover that the caller has prepared: moves the clients, runs MySQL Shell and waits
// for the new primary. The caller must hold the Lease.

import type { ViewMember } from "../../../mysql/queries.ts";
import { formatEndpoint } from "../../../mysql/shell/request.ts";
import type { ContextFields } from "../../context.ts";
import { addressOf, type LocalServerState } from "../../decide/facts.ts";
import { MYSQL_TRANSACTION_TIMEOUT_SECONDS } from "../../decide/switchover-deadline.ts";
import type { RoleLabelWriter } from "../../publish/roles.ts";
import { ownEndpoint, podNameOfMember } from "../../settings.ts";
import { ActionError } from "../call.ts";
import type { SwitchoverBlockerKiller } from "./blockers.ts";
import type { ClientRedirect } from "./redirect.ts";

export type SwitchPrimaryOptions = ContextFields<"identity" | "shell" | "clock"> & {
  readonly roles: RoleLabelWriter;
  readonly observe: (signal: AbortSignal) => Promise<LocalServerState>;
  readonly redirectOf: (primary: ViewMember, target: ViewMember) => ClientRedirect;
  /** Runs the switchover while the primary's channel from `spec.replica.source` is stopped. */
  readonly withChannelStopped?: (
    primary: ViewMember,
    run: () => Promise<string>,
  ) => Promise<string>;
  /** Kills the application connections on the local server. */
  readonly endClients: () => Promise<unknown>;
};

export type Switchover = {
  readonly primary: ViewMember;
  readonly target: ViewMember;
  readonly blockers: SwitchoverBlockerKiller;
};

const POLL_INTERVAL_MS = 50;
/** How long to wait for the new primary after MySQL Shell has exited. */
const NEW_PRIMARY_TIMEOUT_MS = 5_000;

/** Resolves with a description of the result. @throws if the target does not become the primary */
export async function switchPrimary(
  options: SwitchPrimaryOptions,
  switchover: Switchover,
  signal: AbortSignal,
): Promise<string> {
  const run = (): Promise<string> => moveClientsAndSwitch(options, switchover, signal);
  return await (options.withChannelStopped?.(switchover.primary, run) ?? run());
}

async function moveClientsAndSwitch(
  options: SwitchPrimaryOptions,
  { blockers, primary, target }: Switchover,
  signal: AbortSignal,
): Promise<string> {
  const { endClients, identity, redirectOf, roles, shell } = options;
  // Suspend the regular updates of the primary Service, which would undo the redirect. Label
  // changes wait too, because each one makes kube-proxy delay the Service by its minSyncPeriod.
  roles.hold();
  const redirect = redirectOf(primary, target);
  await redirect.begin(signal);
  roles.hold(); // the suspension expires, and the redirect may have used up most of it
  void blockers.keepKilling(target);
  const switching = shell.run(
    {
      type: "set-primary-instance",
      target: { host: target.host, port: target.port },
      runningTransactionsTimeoutSeconds: MYSQL_TRANSACTION_TIMEOUT_SECONDS,
    },
    ownEndpoint(identity),
    signal,
  );
  // Held clients need not wait for NEW_PRIMARY_TIMEOUT_MS if MySQL Shell has failed.
  switching.then(({ ok }) => ok ? undefined : redirect.end(signal), () => {});
  try {
    // The group has its new primary before MySQL Shell exits. Go on at once, so that writes resume
    // sooner.
    const viewId = await awaitNewPrimary(options, { target, switching }, signal);
    blockers.close();
    if (viewId === undefined) {
      const outcome = await switching;
      if (outcome.ok) {
        throw new Error("MySQL Shell succeeded, but the target did not become the primary");
      }
      const { kind, message } = outcome.failure;
      throw new ActionError(kind === "unreachable" ? kind : "other", message);
    }
    await redirect.end(signal);
    // The Service already selects the new primary, unless the redirect has failed.
    const pod = podNameOfMember(identity, target);
    if (pod !== undefined) await roles.pointServiceToPrimary(pod, viewId, signal);
    // Disconnect the remaining clients, so that they reconnect to the new primary. If the local
    // server is the new primary, the old primary's agent disconnects them.
    if (addressOf(target) !== formatEndpoint(ownEndpoint(identity))) await endClients();
    return `switched over to ${pod ?? target.host}`;
  } finally {
    await redirect.end(signal);
    roles.release();
    await switching.catch(() => {}); // keep the Lease until MySQL Shell exits
  }
}

// Polls until the target is the primary, and returns the view ID. Failed polls are expected,
// because the old primary rejects queries during a switchover.
async function awaitNewPrimary(
  { clock, observe }: SwitchPrimaryOptions,
  { switching, target }: { target: ViewMember; switching: Promise<unknown> },
  signal: AbortSignal,
): Promise<string | undefined> {
  let deadline = Infinity;
  const ended = (): number => deadline = clock.monotonic() + NEW_PRIMARY_TIMEOUT_MS;
  switching.then(ended, ended);
  while (clock.monotonic() < deadline) {
    const local = await observe(signal);
    const members = local.server === "up" ? local.member.members : [];
    const row = members.find(({ uuid }) => uuid === target.uuid);
    if (local.server === "up" && row?.role === "PRIMARY" && row.state === "ONLINE") {
      return local.member.viewId;
    }
    await clock.sleep(POLL_INTERVAL_MS, signal);
  }
  return undefined;
}
