// Finds text in a definition that is not in the session's character set. MySQL stores such a label,
// comment or view cut off or unreadable, and reports no error.

import { isUtf8 } from "node:buffer";
import type { Session } from "../../session.ts";
import type { Statement } from "../rewrite/rewriter.ts";
import { queryText } from "../session.ts";
import type { SqlText } from "../sql-text.ts";
import { parseTable } from "../syntax.ts";

/** The group is an introducer, such as _binary, which gives the text its own character set. */
const QUOTED = /(\b_[a-z]\w*\s*)?(?:'_*'|"_*"|`_*`)/di;
const HOLDS_BYTES = /\b((VAR)?BINARY|\w*BLOB|BIT)\b/i;

const isValid = ({ text }: SqlText): boolean => isUtf8(Buffer.from(text, "latin1"));

/** Pure. Older servers dump the default of a binary column as plain bytes, so it does not count. */
function hasForeignText({ action, sql }: Pick<Statement, "action" | "sql">): boolean {
  if (!/^(CREATE|ALTER)/.test(action) || isValid(sql)) return false;
  const table = action === "CREATE TABLE" ? parseTable(sql) : undefined;
  const columns = table?.tail.has(HOLDS_BYTES) ? [] : table?.elements;
  const parts = table && columns
    ? [...columns.filter((column) => !column.has(HOLDS_BYTES)), table.tail]
    : [sql];
  return parts.flatMap((part) => part.findAll(QUOTED))
    .some(({ parts: [quoted, introducer] }) => introducer === undefined && !isValid(quoted));
}

/** `session` must have followed the dump's settings. @throws SqlError */
export async function isMisencoded(session: Session, statement: Statement): Promise<boolean> {
  if (!hasForeignText(statement)) return false;
  const [row] = await queryText(session, "SELECT CAST(@@character_set_client AS BINARY) name");
  return row?.name?.startsWith("utf8") === true;
}
