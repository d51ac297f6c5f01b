// Runs the agent's queries on the servers of a stage.

import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import { type Clock, systemClock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { type DataFacts, readGtidsAndMetadata } from "../../src/mysql/queries.ts";
import { openSession, type Session } from "../../src/mysql/session.ts";
import type { Endpoint } from "../../src/mysql/shell/request.ts";

export const login = { user: "root", password: new Secret("rootpw") };
const limits = { connectTimeoutMs: 5_000, queryTimeoutMs: 5_000 };

/** What data a server holds, as its agent would read it. */
export async function dataOf(server: Mysqld): Promise<DataFacts> {
  return await withSession(server, readGtidsAndMetadata);
}

/** A session as its agent has them; the caller closes it. */
export function openTestSession(
  { host, port }: Endpoint,
  clock: Clock,
  as = login,
): Promise<Session> {
  return openSession({ server: { host, port }, login: as, ...limits, clock });
}

/** Does something as its agent would. */
export async function withSession<T>(
  server: Endpoint,
  use: (session: Session) => Promise<T>,
): Promise<T> {
  const session = await openTestSession(server, systemClock);
  try {
    return await use(session);
  } finally {
    session.close();
  }
}
