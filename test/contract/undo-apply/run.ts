// Runs one undo, and can interrupt it after any statement that writes to the live server.

import type { UndoReport } from "../../../src/api/backup/undo-report.ts";
import { undoTransactions } from "../../../src/backup/undo/undo.ts";
import { dumpSessionsOn } from "../../../src/backup/group.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import type { OpenSession } from "../../../src/mysql/dump/session.ts";
import type { Session } from "../../../src/mysql/session.ts";
import { login } from "../mysql-session.ts";

export type Place = {
  readonly gtids: string;
  readonly livePort: number;
  readonly scratchPort: number;
  readonly dataDirectory: string;
  readonly logs: readonly string[];
};

/** To the server, `kill` looks like the death of the process: its connections close for good. */
type AfterWrite = (write: { count: number; sql: string; kill: () => void }) => unknown;
export type Overrides = Partial<Parameters<typeof undoTransactions>[0]> & {
  readonly afterWrite?: AfterWrite;
};

const WRITE = /(^|;)\s*(\/\*!\d+ )?(BINLOG|COMMIT|CREATE|ALTER|DROP|RENAME)\b/;

function observeWrites(open: OpenSession, afterWrite: AfterWrite): OpenSession {
  const sessions: Session[] = [];
  let [count, isKilled] = [0, false];
  const kill = () => {
    isKilled = true;
    for (const session of sessions) session.close();
  };
  const after = async (sql: string) => {
    if (WRITE.test(sql)) await afterWrite({ count: ++count, sql, kill });
    if (isKilled) throw new Error("killed");
  };
  return async () => {
    if (isKilled) throw new Error("killed");
    const session = await open();
    sessions.push(session);
    const [query, stream] = [session.query.bind(session), session.stream.bind(session)];
    session.query = async (sql, ...rest) => {
      const rows = await query(sql, ...rest);
      await after(sql);
      return rows;
    };
    session.stream = async function* (sql, ...rest) {
      yield* stream(sql, ...rest);
      await after(sql);
    };
    return session;
  };
}

export function runUndo(
  place: Place,
  { afterWrite, ...rest }: Overrides = {},
): Promise<UndoReport> {
  const on = (port: number) =>
    dumpSessionsOn({ clock, log, login, members: [] }, { host: "127.0.0.1", port });
  const live = on(place.livePort);
  return undoTransactions({
    ...{ clock, log, gtids: place.gtids, dataDirectory: place.dataDirectory },
    scratch: on(place.scratchPort),
    live: afterWrite ? observeWrites(live, afterWrite) : live,
    async readLogs(visit) {
      for (const file of place.logs) await visit(file);
    },
    ...rest,
  }, AbortSignal.timeout(3_600_000));
}

/** The result of an attempt that is killed after that many writes, unless it needs fewer. */
export async function runKilled(place: Place, writes: number, batchRows: number): Promise<string> {
  const afterWrite: AfterWrite = ({ count, kill }) => count === writes && kill();
  return await runUndo(place, { afterWrite, batchRows }).then(
    ({ outcome }) => outcome,
    (error) => error.message === "killed" ? "Stopped" : Promise.reject(error),
  );
}
