// Pure: turns a folder that mydumper wrote into a script that includes its files in order.

import { quoteIdentifier } from "../../quote.ts";
import { DumpError } from "../error.ts";

const SQL_FILE = /^([^.]+?)(?:\..+?)?(-schema(?:-\w+)?)?\.sql(?:\.gz|\.zst)?$/;
/** The suffixes of the files in the order of the load. Files with rows have none. */
const ORDER = ["-schema-create", "-schema", "", "-schema-post", "-schema-view", "-schema-triggers"];

/** `names` are the folder's entries. @throws DumpError for any other folder */
export function renderFolderScript(names: readonly string[]): string {
  if (names.includes("@.json")) {
    throw new DumpError(
      "this folder is a dump of MySQL Shell, which only that program loads. Set local_infile: " +
        '"ON" in spec.mysqld, run "kubectl port-forward PRIMARY_POD 3306", and then: ' +
        "mysqlsh root@127.0.0.1:3306 -- util load-dump FOLDER --createInvisiblePKs=true",
    );
  }
  if (!names.some((name) => /^metadata(\.partial.*)?$/.test(name))) {
    throw new DumpError(
      "this is a folder; to load its SQL files in alphabetical order, run: " +
        "cat FOLDER/*.sql | kubectl mysql import CLUSTER -",
    );
  }
  if (!names.includes("metadata")) throw new DumpError("mydumper has not finished this dump");
  const files = names.toSorted().flatMap((name) => {
    const [, database, suffix = ""] = SQL_FILE.exec(name) ?? [];
    return database === undefined ? [] : [{ name, database, rank: ORDER.indexOf(suffix) }];
  });
  return files.sort((a, b) => a.rank - b.rank).map(({ database, name, rank }) =>
    `${rank === 0 ? "" : `USE ${quoteIdentifier(database)};`} source ${name}\n`
  ).join("");
}
