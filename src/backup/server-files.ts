// Finds data that a physical backup would miss: files outside the data directory, and tables whose
// storage engine CLONE does not copy. If there is any, the Backup fails with a message that names
// those files or tables.

import { basename, relative, resolve } from "node:path";
import { quoteIdentifier } from "../mysql/quote.ts";
import { type Session, sqlErrno } from "../mysql/session.ts";

export type InnodbFile = {
  /** The file's absolute path. */
  readonly path: string;
  /**
   * The type of InnoDB file. It determines where CLONE puts the copy. A "tablespace" file keeps the
   * path that it has on the donor. All other files go where the recipient's settings say.
   */
  readonly kind: "tablespace" | "system tablespace" | "undo tablespace" | "redo log";
};

export type InnodbFiles = { readonly dataDirectory: string; readonly files: readonly InnodbFile[] };

/**
 * The timeout is long, because a data dictionary query opens every tablespace, and a server may
 * have 100,000 of them.
 */
const DICTIONARY_TIMEOUT_MS = 3_600_000;
const DIRECTORY_SETTINGS_SQL =
  `SELECT @@datadir data, @@innodb_data_home_dir home, @@innodb_data_file_path systemFiles,
  @@innodb_undo_directory undoDirectory, @@innodb_log_group_home_dir redoDirectory`;
/**
 * Selects the InnoDB files. The system tablespace is left out, because information_schema.FILES
 * shows a wrong path for it when innodb_data_home_dir is set. The result includes discarded
 * tablespaces, which have no file.
 */
const FILES_SQL =
  `SELECT FILE_NAME name, FILE_TYPE type, TABLESPACE_NAME tablespace FROM information_schema.FILES
  WHERE ENGINE = 'InnoDB' AND TABLESPACE_NAME NOT IN ('innodb_system', 'innodb_temporary')`;
const DISCARDED_TABLESPACES_SQL =
  "SELECT NAME name FROM information_schema.INNODB_TABLESPACES WHERE STATE = 'discarded'";

/** Every InnoDB file that the server needs to start with its data. @throws SqlError */
export async function listInnodbFiles(session: Session): Promise<InnodbFiles> {
  const [settings = {}] = await session.query(DIRECTORY_SETTINGS_SQL);
  const dataDirectory = resolve(String(settings.data));
  const pathIn = (directory: unknown, name: string): string =>
    resolve(dataDirectory, String(directory ?? ""), name);
  const system = String(settings.systemFiles).split(";").map((file): InnodbFile => ({
    path: pathIn(settings.home, file.split(":")[0] ?? ""),
    kind: "system tablespace",
  }));
  const rows = await session.query(FILES_SQL, [], DICTIONARY_TIMEOUT_MS);
  const discarded = rows.some(({ type }) => type === null)
    ? (await session.query(DISCARDED_TABLESPACES_SQL, [], DICTIONARY_TIMEOUT_MS)).map(({ name }) =>
      name
    )
    : [];
  const others = rows.filter(({ tablespace }) => !discarded.includes(tablespace))
    .map((row): InnodbFile => {
      const name = String(row.name);
      if (row.type !== "UNDO LOG") return { path: pathIn("", name), kind: "tablespace" };
      // information_schema.FILES shows "./NAME" for an undo file that was created without a
      // directory. Such a file is in innodb_undo_directory.
      const directory = name === `./${basename(name)}` ? settings.undoDirectory : "";
      return { path: pathIn(directory, name), kind: "undo tablespace" };
    });
  const redo: InnodbFile = { path: pathIn(settings.redoDirectory, ""), kind: "redo log" };
  return { dataDirectory, files: [...system, ...others, redo] };
}

const REMEDY_BY_FILE_KIND: Readonly<Record<InnodbFile["kind"], string>> = {
  "tablespace":
    "recreate such tables without DATA DIRECTORY, and drop general tablespaces outside the data directory",
  "system tablespace":
    "use a Cluster without innodb_data_home_dir and without a directory in innodb_data_file_path",
  "undo tablespace":
    "use a Cluster without innodb_undo_directory, and drop undo tablespaces outside the data directory",
  "redo log": "use a Cluster without innodb_log_group_home_dir",
};

/** Returns the data files' paths relative to the data directory. @throws if a file is outside it */
export function pathsInDataDirectory({ dataDirectory, files }: InnodbFiles): string[] {
  const inside = ({ path }: InnodbFile): string => relative(dataDirectory, path);
  const outside = files.filter((file) => /^\.\.(\/|$)/.test(inside(file)));
  if (outside.length === 0) return files.filter(({ kind }) => kind !== "redo log").map(inside);
  const remedies = new Set(outside.map(({ kind }) => REMEDY_BY_FILE_KIND[kind]));
  throw new Error(
    `a physical backup holds only the data directory, and these files lie outside of it: ${
      formatNames(outside.map(({ kind, path }) => `${path} (${kind})`))
    }. Take a dump with executor.mysqldump, or ${[...remedies].join("; ")}`,
  );
}

/**
 * Selects the tables that do not use InnoDB. Leaves out the server's two log tables, and engines
 * that keep no rows on this server's disk.
 */
const NON_INNODB_TABLES_SQL =
  `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, ENGINE engine FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'BASE TABLE'
    AND ENGINE NOT IN ('InnoDB', 'PERFORMANCE_SCHEMA', 'MEMORY', 'BLACKHOLE', 'FEDERATED')
    AND NOT (TABLE_SCHEMA = 'mysql' AND TABLE_NAME IN ('general_log', 'slow_log'))
  ORDER BY 1, 2`;
/**
 * CLONE creates the tables of these storage engines as empty tables. For tables of the other
 * non-InnoDB engines, it creates no file at all.
 */
const ENGINES_CLONED_EMPTY = new Set(["MyISAM", "CSV"]);
const ER_NO_SUCH_TABLE = 1146;

/** @throws if CLONE would lose rows or files of a table on this server */
export async function assertClonableTables(session: Session, host: string): Promise<void> {
  const lost: string[] = [];
  for (
    const { engine, name, schema } of await session.query(
      NON_INNODB_TABLES_SQL,
      [],
      DICTIONARY_TIMEOUT_MS,
    )
  ) {
    const table = quoteIdentifier(schema, name);
    if (!ENGINES_CLONED_EMPTY.has(String(engine)) || await hasRows(session, table)) {
      lost.push(`${table} (${engine})`);
    }
  }
  if (lost.length === 0) return;
  throw new Error(
    `a physical backup copies only InnoDB tables, and would lose these tables of ${host}: ${
      formatNames(lost)
    }. Convert them with ALTER TABLE ... ENGINE = InnoDB, drop them, or take a dump with executor.mysqldump`,
  );
}

async function hasRows(session: Session, table: string): Promise<boolean> {
  try {
    return (await session.query(`SELECT 1 FROM ${table} LIMIT 1`)).length > 0;
  } catch (cause) {
    if (sqlErrno(cause) === ER_NO_SUCH_TABLE) return false; // the table was dropped meanwhile
    throw new Error(`cannot tell whether ${table} has rows`, { cause });
  }
}

/** @throws if a file that the server's data dictionary lists is missing from the backup */
export function assertAllFilesInBackup(
  needed: readonly string[],
  stored: readonly { readonly path: string }[],
): void {
  const paths = new Set(stored.map(({ path }) => path));
  const missing = needed.filter((path) => !paths.has(path));
  if (missing.length === 0) return;
  throw new Error(
    `the cloned server's data dictionary lists files that are missing or are not regular files: ${
      formatNames(missing)
    }. Check these tablespaces on the members`,
  );
}

/**
 * The maximum number of file or table names that an error message lists. The message must fit into
 * a container's termination message.
 */
const MAX_LISTED_NAMES = 6;

function formatNames(names: readonly string[]): string {
  const more = names.length > MAX_LISTED_NAMES
    ? ` and ${names.length - MAX_LISTED_NAMES} more`
    : "";
  return names.slice(0, MAX_LISTED_NAMES).join(", ") + more;
}
