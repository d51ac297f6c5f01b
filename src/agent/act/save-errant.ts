// Saves the transactions that a clone will discard. A clone overwrites the data directory, so they
// are saved in a separate directory on the same volume.
//
// That directory holds a readable list of the transactions, and full copies of the binary and relay
// logs that contain them. The list has no row data. `mysqlbinlog --verbose` shows the rows in the
// saved logs, and `mysqlbinlog | mysql` replays them. If a replication error shows that the
// member's rows differ from the group's, the cause is unknown, so every log is saved.
//
// The directory is written under a temporary name, synced and then renamed. So it is complete if it
// exists, and saving the same transactions again does nothing.

import {
  constants,
  copyFile,
  link,
  mkdir,
  open,
  readdir,
  rename,
  rm,
  stat,
  writeFile,
} from "node:fs/promises";
import { shortHash } from "../../base/hash.ts";
import { listBinaryLogs, readBinaryLogEvents } from "../../mysql/binlog/listing.ts";
import { gtidOfEvent, parseGtidSet } from "../../mysql/replication/gtid.ts";
import { readGtidsAndMetadata, subtractGtids } from "../../mysql/queries.ts";
import type { Session } from "../../mysql/session.ts";

/** The local data that a clone or a reboot is about to discard. */
export type DataToDiscard = {
  /** GTID set of the errant transactions. */
  readonly errant: string;
  /**
   * The replication error, such as a duplicate key, if the local rows differ from the group's.
   * Otherwise "". If there is such an error, all binary and relay logs are saved.
   */
  readonly conflict: string;
};

export type SaveErrantTransactionsOptions = DataToDiscard & {
  readonly session: Session;
  readonly volumeDirectory: string;
  readonly dataDirectory: string;
};

const RELAY_LOG_PATTERN = /-group_replication_applier\.\d+$/;

/**
 * Saves the transactions and returns the directory's path. The directory's name is a hash of its
 * content. A hash of the GTIDs alone would not be unique, because after a clone the server can
 * assign the same GTIDs to new errant transactions.
 * @throws if a transaction has been purged from the logs, or if writing fails
 */
export async function saveErrantTransactions(
  options: SaveErrantTransactionsOptions,
): Promise<string> {
  const { dataDirectory, volumeDirectory } = options;
  const logs = await findLogs(options);
  const lists = await Promise.all(
    logs.filter(({ set }) => set !== "").map((log) => listTransactions(log, options)),
  );
  const text = `${header(options)}${lists.flat().join("\n")}\n`;
  const sizes = await Promise.all(
    logs.map(async ({ name }) => `${name} ${(await stat(`${dataDirectory}/${name}`)).size}`),
  );
  const folder = `${volumeDirectory}/errant/${shortHash(`${text}${sizes.join()}`)}`;
  if (await stat(folder).then(() => true, () => false)) return folder;
  const temporary = `${folder}.new`;
  await rm(temporary, { recursive: true, force: true });
  await mkdir(temporary, { recursive: true });
  try {
    for (const log of logs) await saveLog(log, dataDirectory, temporary);
    await writeFile(`${temporary}/transactions.txt`, text, { flush: true });
    await sync(temporary);
    await rename(temporary, folder);
    await sync(`${volumeDirectory}/errant`);
    return folder;
  } catch (error) {
    await rm(temporary, { recursive: true, force: true });
    throw error;
  }
}

type Log = {
  readonly name: string;
  /** The errant transactions known to be in this log. */
  readonly set: string;
  /** True if mysqld no longer writes to this log. */
  readonly closed: boolean;
};

/** The logs that contain, or may contain, the transactions to save. */
async function findLogs(options: SaveErrantTransactionsOptions): Promise<Log[]> {
  const { conflict, dataDirectory, errant, session } = options;
  const { executed, purged } = await readGtidsAndMetadata(session);
  const lost = await intersectGtids(session, errant, purged);
  if (lost !== "") {
    throw new Error(
      `${lost} was purged from the binary logs and cannot be saved; to discard those ` +
        "transactions, delete this member's volume claim and Pod",
    );
  }
  const all = await listBinaryLogs(session);
  const logs: Log[] = [];
  for (const [index, { name, before }] of all.entries()) {
    const inside = await subtractGtids(session, all[index + 1]?.before ?? executed, before);
    const set = await intersectGtids(session, errant, inside);
    if (set !== "" || conflict !== "") logs.push({ name, set, closed: index < all.length - 1 });
  }
  // Transactions that were received but never applied are only in the relay logs.
  const applied = await subtractGtids(session, errant, executed) === "";
  if (applied && conflict === "") return logs;
  const relayLogs = (await readdir(dataDirectory)).filter((name) => RELAY_LOG_PATTERN.test(name))
    .sort();
  return [...logs, ...relayLogs.map((name) => ({ name, set: "", closed: false }))];
}

async function intersectGtids(session: Session, a: string, b: string): Promise<string> {
  return await subtractGtids(session, a, await subtractGtids(session, a, b));
}

async function listTransactions(
  { name, set }: Log,
  { dataDirectory, session }: SaveErrantTransactionsOptions,
): Promise<string[]> {
  const wanted = parseGtidSet(set) ?? [];
  const lines = [`\n# ${name}`];
  let keep = false;
  for await (const { type, info } of readBinaryLogEvents(session, name, { dataDirectory })) {
    const gtid = gtidOfEvent(info);
    const [one] = gtid === undefined ? [] : parseGtidSet(gtid) ?? [];
    if (gtid !== undefined) {
      keep = one !== undefined &&
        wanted.some(({ source, tag, first, last }) =>
          source === one.source && tag === one.tag && first <= one.first && one.last <= last
        );
    }
    if (keep) lines.push(gtid === undefined ? `  ${type}  ${info}` : gtid);
  }
  return lines;
}

// This text is part of the hash that names the directory. If a release changes it, a repair that
// spans the upgrade saves its transactions twice.
const MYSQLBINLOG_HINT = `\
# mysqlbinlog comes with MySQL's server packages. In the official images, the MySQL Shell package
# installs it as /usr/libexec/mysqlsh/mysqlbinlog. To copy a log to another machine:
#   kubectl exec POD -c mysql -- cat FOLDER/LOG > LOG
`;

function header({ conflict, errant }: SaveErrantTransactionsOptions): string {
  const read = "mysqlbinlog --verbose --base64-output=DECODE-ROWS";
  const errantNote = errant === "" ? "" : `\
# Transactions that were on this member and not in its group, saved before it was cloned anew:
# ${errant}
# The logs beside this file hold them whole. Rows and statements, to read:
#   ${read} --include-gtids='${errant}' LOG...
`;
  const conflictNote = conflict === "" ? "" : `\
# All logs of a member that had other rows than its group, saved before anything was given up. What showed it:
# ${conflict.replaceAll("\n", " ")}
# Rows and statements, to read:
#   ${read} LOG...
`;
  return `${errantNote}${conflictNote}${MYSQLBINLOG_HINT}`;
}

// Logs that mysqld no longer writes to are hard-linked, because the volume may not have enough free
// space for copies.
async function saveLog({ closed, name }: Log, source: string, folder: string): Promise<void> {
  const from = `${source}/${name}`;
  const to = `${folder}/${name}`;
  const linked = closed && await link(from, to).then(() => true, () => false);
  if (linked) return;
  await copyFile(from, to, constants.COPYFILE_FICLONE);
  await sync(to, "r+");
}

async function sync(path: string, flags = "r"): Promise<void> {
  await using handle = await open(path, flags);
  await handle.sync();
}
