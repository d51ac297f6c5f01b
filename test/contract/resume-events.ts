// One run of the agent's task for scheduled events, on a server of a stage.

import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import { silentLogger } from "../../src/base/log.ts";
import { createEventLogReader } from "../../src/mysql/archive/event-log.ts";
import {
  type EventLogReader,
  type ResumedEvents,
  type ResumeOptions,
  resumeScheduledEvents,
} from "../../src/mysql/event-failover.ts";
import { withSession } from "./mysql-session.ts";

export const eventLogOf = ({ directory }: Mysqld): EventLogReader =>
  createEventLogReader(`${directory}/data`, silentLogger);

export function resumeEvents(
  server: Mysqld,
  options: Partial<ResumeOptions> = {},
): Promise<ResumedEvents | undefined> {
  const readLog = eventLogOf(server);
  return withSession(
    server,
    (session) => resumeScheduledEvents(session, { hasSource: false, readLog, ...options }),
  );
}
