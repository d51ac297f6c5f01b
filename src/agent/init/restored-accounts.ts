// Renders the SQL that withdraws the access which restored or copied data would bring with it.
// initialize.sh runs it once, before the server has a network, a binary log entry or a group. The
// other members are cloned from the result.
//
// The accounts of Users are locked, because the data cannot tell which Users and passwords are
// current. The primary's agent unlocks each declared one once it has the Secret's password.

import { RESTORE_REQUEST_FILE } from "../../api/agent/pod-paths.ts";
import { PEER_USER } from "../../api/cluster/replica-fields.ts";
import { AGENT_USER, EXPORTER_USER } from "../../api/names.ts";
import { parseJson } from "../../base/json.ts";
import { IS_USER_ACCOUNT_SQL, MARK_SQL, ownershipMarkOf } from "../../mysql/accounts/ownership.ts";
import type { AgentSettings } from "../settings.ts";
import { readOptionalFile } from "./files.ts";

export const RESTORED_SQL_FILE = "restored.sql";

type Options = {
  readonly settings: Pick<AgentSettings, "clusterUid" | "holdsEvents">;
  readonly volumeDirectory: string;
  /** Set after an in-place Restore, and after the reclone of a standby. */
  readonly restoreUid?: string;
};

export async function renderWithdrawalSql(options: Options): Promise<string> {
  const { restoreUid, settings: { clusterUid, holdsEvents }, volumeDirectory } = options;
  const request = await readOptionalFile(`${volumeDirectory}/${RESTORE_REQUEST_FILE}`);
  const isInPlace = Boolean((parseJson(request) as { beside?: string } | undefined)?.beside);
  const isIndependentCopy = holdsEvents === true && !restoreUid;
  // A standby needs its source's accounts for the cut-over (standby/account-locker.ts).
  const isWithdrawn = isInPlace || isIndependentCopy
    ? IS_USER_ACCOUNT_SQL.replace(/\s+/g, " ")
    : `Host = '%' AND ${MARK_SQL} = ${ownershipMarkOf(clusterUid)}`;
  const accounts = "GROUP_CONCAT(QUOTE(CONVERT(User USING utf8mb4)), ' DISCARD OLD PASSWORD')";
  const lock = `IFNULL(CONCAT('ALTER USER ', ${accounts}, ' ACCOUNT LOCK'), 'DO 0')`;
  return [
    "SET NAMES utf8mb4",
    `SET SESSION sql_mode = '', group_concat_max_len = ${2 ** 30}`,
    `SELECT ${lock} INTO @statement FROM mysql.user WHERE ${isWithdrawn}`,
    "PREPARE statement FROM @statement",
    "EXECUTE statement",
    ...["'root'@'%'", "'root'@'localhost'", `'${AGENT_USER}'@'%'`]
      .map((account) => `ALTER USER IF EXISTS ${account} DISCARD OLD PASSWORD`),
    // Their tasks create them again, with the current passwords, if the spec needs them.
    `DROP USER IF EXISTS '${EXPORTER_USER}'@'127.0.0.1', '${PEER_USER}'@'%'`,
  ].map((statement) => `${statement};\n`).join("");
}
