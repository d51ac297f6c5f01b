// Finds data that a physical backup would miss: files outside the data directory, and tables whose
// storage engine CLONE does not copy. If there is any, the Backup fails with a message that names
// those files or tables.

import { relative } from "node:path";
import { DICTIONARY_TIMEOUT_MS, type InnodbFile, type InnodbFiles } from "../mysql/pages/files.ts";
import { quoteIdentifier } from "../mysql/quote.ts";
import { type Session, sqlErrno } from "../mysql/session.ts";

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
