// Uploads those of this member's binary logs that fill a hole in the archive.

import { stat } from "node:fs/promises";
import {
  type ArchiveCheck,
  archivedLogFolderName,
  archivedLogId,
  buildBinlogFileStartRecord,
  parseArchiveCheckpoint,
} from "../../../api/backup/log-archive.ts";
import { formatTime } from "../../../base/clock.ts";
import {
  binlogFileName,
  findOldestNeededBinlog,
  readBinlogPosition,
  readExecutedGtids,
  readPreviousGtids,
  rotateBinaryLog,
} from "../../../mysql/binlog/binary-logs.ts";
import { GtidSet } from "../../../mysql/replication/gtid.ts";
import type { Session } from "../../../mysql/session.ts";
import { getObjectText, putJsonObject } from "../../../objectstore/records.ts";
import type { BinlogArchiveLocation } from "./archive-writer.ts";
import { BinlogInspector, type LogInspectorOptions } from "./log-inspector.ts";
import { uploadLog } from "./upload-log.ts";

export type FillOptions = Omit<LogInspectorOptions, "onGap"> & {
  readonly location: BinlogArchiveLocation;
  readonly epochFolder: string;
  readonly dataDirectory: string;
};

/** Returns "later" if the member may be able to help at another time. @throws StoreError, SqlError */
export async function fillHole(
  session: Session,
  hole: NonNullable<ArchiveCheck["hole"]>,
  options: FillOptions,
): Promise<"filled" | "later" | "unable"> {
  const { dataDirectory, epochFolder, location, log, signal } = options;
  const { store } = location;
  const reached = new GtidSet(hole.reached);
  const needed = new GtidSet(hole.needed);
  if (!new GtidSet(await readExecutedGtids(session)).contains(needed)) return "later";
  const { number: current, numbers, server } = await readBinlogPosition(session);
  const first = await findOldestNeededBinlog(session, numbers, reached);
  if (first === undefined) return "unable";
  if (!new GtidSet(await readPreviousGtids(session, current)).contains(needed)) {
    await rotateBinaryLog(session);
  }
  const logs = [];
  let after = await readPreviousGtids(session, first);
  for (let number = first; !new GtidSet(after).contains(needed); number++) {
    const previous = after;
    after = await readPreviousGtids(session, number + 1);
    logs.push({ number, previous, after });
  }
  // Errant transactions never appear in the primary's checkpoint.
  const head = parseArchiveCheckpoint(await getObjectText(store, `${epochFolder}/alive`, signal));
  if (!new GtidSet(head?.gtids).contains(new GtidSet(after))) return "later";

  // Retention and the next primary rely on the order of the names.
  const time = formatTime(Date.parse(hole.until) - 1_000);
  for (const { after, number, previous } of logs) {
    const path = `${dataDirectory}/${binlogFileName(number)}`;
    const { size } = await stat(path);
    const inspector = new BinlogInspector(
      { ...options, onGap() {} },
      { store, epochFolder, path, previous, inspected: 0 },
    );
    if (!await inspector.isReplayable(size, reached)) return "unable";
    const folder = `${epochFolder}/${archivedLogFolderName({ time, server, number })}`;
    const record = buildBinlogFileStartRecord({
      previous,
      log: archivedLogId(folder),
      key: location.key?.id ?? "",
    });
    log.info("filling a gap in the archive", { folder });
    await uploadLog({ folder, stored: 0 }, { ...location, path, until: size }, signal);
    await putJsonObject(store, { key: `${folder}/begin.json`, record }, signal);
    await putJsonObject(
      store,
      { key: `${folder}/end.json`, record: { after, bytes: size } },
      signal,
    );
  }
  return "filled";
}
