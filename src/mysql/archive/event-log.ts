// Reads the statements about scheduled events from a member's own binary logs, for a new primary.

import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";
import type { Logger } from "../../base/log.ts";
import {
  binlogFileName,
  readBinlogPosition,
  readExecutedGtids,
  readPreviousGtids,
} from "../binlog/binary-logs.ts";
import type { EventLogReader, EventLogRequest } from "../event-failover.ts";
import { GtidSet } from "../replication/gtid.ts";
import type { Session } from "../session.ts";
import { readEventKeyFunction } from "./event-states.ts";
import { BinlogScanner, type BinlogTransaction } from "./file.ts";
import {
  applyScheduledEventChanges,
  classifyStatementForReplay,
  type ScheduledEventChange,
} from "./logged-statements.ts";

type LoggedChanges = {
  readonly unread: string;
  readonly changes: readonly (BinlogTransaction & { readonly change: ScheduledEventChange })[];
};

export function createEventLogReader(dataDirectory: string, log: Logger): EventLogReader {
  return async (session, request) => {
    const keyOf = await readEventKeyFunction(session);
    const { changes, unread } = await scanLogs(session, dataDirectory, request).catch(
      async (err: unknown): Promise<LoggedChanges> => {
        // Encrypted logs are unreadable. Only the events with a recent change are then in doubt.
        log.warn("cannot read the binary logs for the status of scheduled events", { err });
        return { changes: [], unread: await readExecutedGtids(session) };
      },
    );
    const gtids = request.gtids === undefined ? undefined : new GtidSet(request.gtids);
    const replayed = changes
      .filter(({ committedAt, gtid }) => gtids?.has(gtid) ?? committedAt >= request.since)
      .map(({ change }) => change);
    return {
      unread,
      explains: (event) =>
        changes.some(({ change, committedAt }) =>
          "renamedTo" in change && committedAt >= event.alteredAt &&
          keyOf(change.renamedTo ?? change.event) === keyOf(event)
        ),
      replay: (before) => {
        const initial = new Map(before.map((event) => [keyOf(event), event.runs]));
        const states = applyScheduledEventChanges(initial, replayed, keyOf);
        return (event) => states.get(keyOf(event));
      },
    };
  };
}

async function scanLogs(
  session: Session,
  dataDirectory: string,
  { since, until }: EventLogRequest,
): Promise<LoggedChanges> {
  const { number: active, numbers } = await readBinlogPosition(session);
  const pathOf = (number: number): string => `${dataDirectory}/${binlogFileName(number)}`;
  let first = active;
  while (numbers.includes(first - 1) && (await stat(pathOf(first - 1))).mtimeMs >= since) first--;
  const unread = await readPreviousGtids(session, first);
  const changes: LoggedChanges["changes"][number][] = [];
  let reached = -Infinity;
  for (let number = first; number <= active && reached <= until; number++) {
    const scanner = new BinlogScanner((transaction) => {
      const change = transaction.statement && classifyStatementForReplay(transaction.statement);
      if (change && change.type !== "ofOldGroup") changes.push({ ...transaction, change });
      reached = transaction.committedAt;
    });
    for await (const bytes of createReadStream(pathOf(number))) scanner.push(bytes);
  }
  return { changes, unread };
}
