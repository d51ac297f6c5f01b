// The agent's HTTP paths: the probes, the metrics and the preStop hook.

import { readApplierLagSeconds } from "../../mysql/replication/applier.ts";
import type { HealthRequest, HealthResponse } from "../../runtime/health-server.ts";
import { PreStopRequestAuthorizer } from "../../agent/act/drain-gate.ts";
import type { SwitchoverAndShutdownHandler } from "../../agent/act/drain.ts";
import type { ContextFields } from "../../agent/context.ts";
import type { AgentLoop } from "../../agent/loop.ts";
import type { LocalServerObserver } from "../../agent/observe/local.ts";
import type { AgentMetrics } from "../../agent/publish/metrics.ts";
import { buildProbeResponse } from "../../agent/publish/probe.ts";
import { coalesceConcurrentCalls } from "../../agent/shared-read.ts";

type RouteOptions = ContextFields<"client" | "identity" | "clock" | "log"> & {
  readonly runDirectory: string;
  readonly drainer: SwitchoverAndShutdownHandler;
  readonly local: LocalServerObserver;
  readonly loop: AgentLoop;
  readonly metrics: AgentMetrics;
};

/**
 * Returns the agent's HTTP request handler. Requests are not authenticated, so a request alone must
 * never trigger a change. For example, /drain first verifies that the Pod is really stopping.
 */
export function createRoutes(
  agent: RouteOptions,
  lifetime: AbortSignal,
): (request: HealthRequest) => Promise<HealthResponse> | HealthResponse {
  // Before the Pod stops, the drain moves the primary role and the clients off this member. Its
  // switchover must not be interrupted, so the drain gets a signal that is never aborted.
  const drain = (): Promise<string> => agent.drainer.drain(new AbortController().signal);
  const onRefused = (): void => agent.drainer.refusals.noteRefused();
  const gate = new PreStopRequestAuthorizer(
    { ...agent, drain, onRefused },
    lifetime,
  );
  const metrics = coalesceConcurrentCalls(agent.clock, () => renderMetricsResponse(agent));
  return ({ path, query }) => {
    if (path === "/drain") return gate.answer();
    if (path === "/metrics") return metrics();
    const allFacts = query.get("full") === "1";
    return buildProbeResponse(path, agent.loop.state, allFacts) ?? { status: 404, body: "{}\n" };
  };
}

async function renderMetricsResponse(
  { clock, local, metrics }: RouteOptions,
): Promise<HealthResponse> {
  const { session } = local;
  // If mysqld does not answer the lag query, still return the other metrics.
  const lagSeconds = session && await readApplierLagSeconds(session).catch(() => undefined);
  metrics.updateForScrape({ now: clock.monotonic(), lagSeconds });
  return {
    status: 200,
    body: metrics.registry.render(),
    contentType: "text/plain; version=0.0.4; charset=utf-8",
  };
}
