// The settings and services that all components of an agent share. Each component declares the
// subset that it uses, so a test has to supply only that subset. A dependency on another component
// is not part of the context: it is declared in the component's own options.

import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { KubeClient } from "../kube/client.ts";
import type { Login, Session, SessionOptions } from "../mysql/session.ts";
import type { Shell } from "../mysql/shell/shell.ts";
import type { LeaseLock } from "../runtime/lease.ts";
import type { AgentSettings, Identity } from "./settings.ts";

/** Connects to a server. @throws SqlError */
export type OpenSession = (options: SessionOptions) => Promise<Session>;

export type AgentContext = AgentSettings & {
  readonly identity: Identity;
  readonly clock: Clock;
  readonly log: Logger;
  readonly client: KubeClient;
  readonly open: OpenSession;
  readonly login: () => Promise<Login>;
  readonly lease: LeaseLock;
  readonly shell: Shell;
};

/**
 * The agent's context without the Lease and MySQL Shell. Only the components that change the
 * replication group receive those two.
 */
export type ContextWithoutLeaseOrShell = Omit<AgentContext, "lease" | "shell">;

/** The part of the context that a component needs, such as `ContextFields<"client" | "clock">`. */
export type ContextFields<K extends keyof AgentContext> = Pick<AgentContext, K>;
