// Follows the primary's binary logs beyond the end of the archive, as a replica would.

import { closeSync, openSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { TerminalError } from "../../base/errors.ts";
import { BINLOG_EVENT_TYPES, readEventHeader } from "../../mysql/archive/events.ts";
import { BINLOG_MAGIC_NUMBER } from "../../mysql/archive/file.ts";
import { FIRST_EVENT, listBinaryLogs } from "../../mysql/binlog/listing.ts";
import { type OpenSession, withDumpSession } from "../../mysql/dump/session.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import type { Session } from "../../mysql/session.ts";
import type { Workspace } from "./workspace.ts";

type Place = { readonly name: string; readonly position: number };

const COM_BINLOG_DUMP = 0x12;
const BINLOG_DUMP_NON_BLOCK = 1;
const ROTATE_EVENT = 4;
/** In an event's header. */
const END_OFFSET = 13;

export class LiveLogs {
  readonly #work: Workspace;
  readonly #open: OpenSession;
  #place: Place | undefined;

  constructor(work: Workspace, open: OpenSession) {
    this.#work = work;
    this.#open = open;
  }

  /**
   * Visits files with every transaction that has committed since the previous call, and that `seen`
   * lacks. They can have other transactions too. @throws SqlError, TerminalError
   */
  async read(seen: GtidSet, visit: (file: string) => Promise<void>): Promise<void> {
    const { dataDirectory, signal } = this.#work;
    const file = `${dataDirectory}/live-log`;
    let start: Place | undefined;
    do {
      this.#place = await withDumpSession(this.#open, async (session) => {
        start = this.#place ?? await findStart(session, seen, start?.name);
        return await copyLog(session, start, file);
      }, signal);
      await visit(file);
    } while (this.#place === undefined);
    await rm(file);
  }
}

async function findStart(session: Session, seen: GtidSet, finished?: string): Promise<Place> {
  const logs = await listBinaryLogs(session);
  const log = logs.findLast(({ before }) => seen.contains(new GtidSet(before)));
  if (log !== undefined && log.name !== finished) return { name: log.name, position: FIRST_EVENT };
  throw new TerminalError("the primary has purged binary logs that were not searched; try again");
}

/** Writes the rest of one log as a valid log. Returns where it ends, unless another log follows. */
async function copyLog(session: Session, start: Place, file: string): Promise<Place | undefined> {
  // The server ID stays 0, which replaces no replica's connection.
  const request = Buffer.concat([Buffer.alloc(11), Buffer.from(start.name)]);
  request.writeUInt8(COM_BINLOG_DUMP);
  request.writeUInt32LE(start.position, 1);
  request.writeUInt16LE(BINLOG_DUMP_NON_BLOCK, 5);
  // Without this variable, the server refuses to send events with checksums.
  await session.query("SET @source_binlog_checksum = 'NONE', @master_binlog_checksum = 'NONE'");
  let [position, size, logs] = [start.position, FIRST_EVENT, 0];
  const descriptor = openSync(file, "w");
  try {
    writeFileSync(descriptor, BINLOG_MAGIC_NUMBER);
    await session.command(request, (packet) => {
      const event = packet.subarray(1);
      const { end, length, type } = readEventHeader(event);
      if (type === BINLOG_EVENT_TYPES.formatDescription) logs++;
      if (logs > 1) session.close();
      if (type === ROTATE_EVENT || logs !== 1) return;
      position = Math.max(position, end);
      size += length;
      event.writeUInt32LE(size, END_OFFSET);
      writeFileSync(descriptor, event);
    });
  } catch (error) {
    if (logs <= 1) throw error;
  } finally {
    closeSync(descriptor);
  }
  return logs > 1 ? undefined : { ...start, position };
}
