// What every part of one agent may use; a part names what it does use, so that a test gives no more. Other parts are
// not here: whoever needs one says so itself.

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

/** Some of it: `Uses<"client" | "clock">`. */
export type Uses<K extends keyof AgentContext> = Pick<AgentContext, K>;
