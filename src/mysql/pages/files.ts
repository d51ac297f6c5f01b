// Lists a server's InnoDB files.

import { basename, resolve } from "node:path";
import type { Session } from "../session.ts";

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
export const DICTIONARY_TIMEOUT_MS = 3_600_000;
const DIRECTORY_SETTINGS_SQL =
  `SELECT @@datadir data, @@innodb_data_home_dir home, @@innodb_data_file_path systemFiles,
  @@innodb_undo_directory undoDirectory, @@innodb_log_group_home_dir redoDirectory,
  @@innodb_page_size pageSize`;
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
export async function listInnodbFiles(
  session: Session,
): Promise<InnodbFiles & { readonly innodbPageSize: number }> {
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
  return {
    dataDirectory,
    files: [...system, ...others, redo],
    innodbPageSize: Number(settings.pageSize),
  };
}
