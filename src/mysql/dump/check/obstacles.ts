// Pure: the definitions that the server would refuse, and that a rehearsal cannot try.

import type { Statement } from "../rewrite/rewriter.ts";
import { NAME, pattern, type SqlText } from "../sql-text.ts";
import { FOREIGN_KEY, listAfter, parseTable } from "../syntax.ts";
import type { Target } from "../target.ts";

const SAFE_FUNCTION = pattern`(?<!\bNOT )\bDETERMINISTIC\b|\bNO SQL\b|\bREADS SQL DATA\b`;
const CHANGES_CHILD = pattern`\bON UPDATE CASCADE\b|\bSET NULL\b`;

export function classifyDefinition(
  { action, key, sql }: Statement,
  target: Target,
): string | undefined {
  if (action === "CREATE FUNCTION" && !target.trustsFunctions && !sql.has(SAFE_FUNCTION)) {
    return `The function ${key} is neither DETERMINISTIC, NO SQL nor READS SQL DATA; ` +
      'set log_bin_trust_function_creators: "ON" in spec.mysqld';
  }
  const table = action === "CREATE TABLE" ? parseTable(sql) : undefined;
  if (table === undefined) return undefined;
  const encryption = table.tail.find(pattern`\bENCRYPTION[\s=]+('_')`)?.parts[1]?.name;
  if (encryption?.toUpperCase() === "Y" && !target.plugins.has("keyring")) {
    return `${key} is encrypted, and the Cluster has no keyring; remove ENCRYPTION='Y'`;
  }
  for (const { parts: [, parser] } of sql.findAll(pattern`\bWITH PARSER (${NAME})`)) {
    if (target.plugins.has(parser?.name.toLowerCase() ?? "")) continue;
    return `${key} needs the full-text parser ${parser?.name}; load that plugin, or use ngram`;
  }
  const namesAfter = (keyword: RegExp, elements: readonly SqlText[]): string[] =>
    elements.flatMap((one) => listAfter(one, keyword))
      .flatMap((part) => part.findAll(pattern`${NAME}(?!\s*\()`))
      .map(({ parts }) => parts[0].name.toLowerCase());
  const checked = namesAfter(/\bCHECK\b/i, table.elements);
  const column = namesAfter(FOREIGN_KEY, table.elements.filter((one) => one.has(CHANGES_CHILD)))
    .find((name) => checked.includes(name));
  return column &&
    `MySQL allows no CHECK on ${key}.${column}, which a foreign key changes; remove one of them`;
}
