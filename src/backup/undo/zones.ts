// MySQL computes the generated columns of a row event again, in the session's time zone. So a table
// whose expressions depend on the zone is written in one that gives the stored values.

import { TerminalError } from "../../base/errors.ts";
import { queryText } from "../../mysql/dump/session.ts";
import { SqlText } from "../../mysql/dump/sql-text.ts";
import { parseTable } from "../../mysql/dump/syntax.ts";
import { DEFAULT_ZONE_SQL, planZones } from "../../mysql/dump/write/zones.ts";
import type { Session } from "../../mysql/session.ts";
import { SEQ, type TrackedTable } from "./tables.ts";
import { PLAN, type Workspace } from "./workspace.ts";

/** Sets the `timeZone` of such tables. @throws TerminalError if no one zone suits a table's rows */
export async function chooseZones(
  { scratch }: Workspace,
  live: Session,
  tables: Iterable<TrackedTable>,
): Promise<void> {
  const [server] = await live.query(`SELECT ${DEFAULT_ZONE_SQL} zone`);
  for (const table of tables) {
    const elements = parseTable(new SqlText(table.definition.statement))?.elements ?? [];
    const plan = planZones(elements, String(server?.zone));
    if (plan === undefined) continue;
    for (const [zone, holds] of plan.conditions) {
      const misfits = await queryText(
        scratch,
        `SELECT 1 FROM ${table.images} WHERE NOT (${holds})
        AND ${SEQ} IN (SELECT old FROM ${PLAN} WHERE tbl = ${table.number}) LIMIT 1`,
      );
      if (misfits.length > 0) continue;
      table.timeZone = zone;
      break;
    }
    if (table.timeZone !== undefined) continue;
    throw new TerminalError(
      `MySQL would compute ${plan.columns.join(", ") || "a CHECK constraint"} in ${table.label} ` +
        "differently, because sessions with other time zones or settings have written the rows",
    );
  }
}
