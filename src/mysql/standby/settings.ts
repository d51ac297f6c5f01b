// Compares the settings that change what the same statement does on two servers. Row-based
// replication hides such a difference until applications write to the other server.

import { readClearTextAccounts, REQUIRE_TLS_VARIABLE } from "../clients/clear-text.ts";
import { withoutFenceMarker } from "../clients/fencing.ts";
import { withoutHold } from "../clients/hold.ts";
import type { Session } from "../session.ts";

/** Global variables by name. */
export type Settings = Readonly<Record<string, string>>;
export type SettingDifference = {
  readonly name: string;
  readonly source: string;
  readonly cluster: string;
};

const MUST_BE_EQUAL = `
  system_time_zone time_zone sql_mode transaction_isolation autocommit completion_type init_connect
  character_set_server collation_server default_collation_for_utf8mb4 lc_time_names
  mandatory_roles activate_all_roles_on_login partial_revokes automatic_sp_privileges
  lower_case_table_names explicit_defaults_for_timestamp auto_increment_increment
  div_precision_increment default_week_format block_encryption_mode max_sort_length
  foreign_key_checks unique_checks sql_safe_updates sql_auto_is_null sql_select_limit
  innodb_strict_mode innodb_rollback_on_timeout max_execution_time
  innodb_ft_min_token_size innodb_ft_max_token_size innodb_ft_enable_stopword
  innodb_ft_server_stopword_table ngram_token_size`.trim().split(/\s+/);

/** Limits and permissions. A statement that works at the source also works with a higher value. */
const MUST_NOT_BE_LOWER = `
  group_concat_max_len max_allowed_packet max_sp_recursion_depth cte_max_recursion_depth
  local_infile log_bin_trust_function_creators`.trim().split(/\s+/);

const WEEKS_PER_YEAR = 52;
/**
 * A zone's offsets from UTC in this year, and the weeks in which they begin. Names do not
 * identify a zone: SYSTEM can be any, and GMT is also London in winter.
 */
const OFFSETS_SQL = `WITH RECURSIVE weeks (n, at) AS (
    SELECT 0, MAKEDATE(YEAR(UTC_DATE()), 1) + INTERVAL 12 HOUR
    UNION ALL SELECT n + 1, at + INTERVAL 1 WEEK FROM weeks WHERE n < ${WEEKS_PER_YEAR - 1})
  SELECT DATE_FORMAT(at, '%b %e') day,
      TIME_FORMAT(TIMEDIFF(CONVERT_TZ(at, '+00:00', ?), at), '%H:%i') shift
    FROM weeks ORDER BY n`;

/**
 * Reads the compared settings. The two zones are given as their offsets from UTC, and
 * `default_time_zone` is the name in `time_zone`. `clearTextAccounts` lists the clients without
 * TLS.
 * @throws SqlError
 */
export async function readSettings(session: Session): Promise<Settings> {
  const names = [...MUST_BE_EQUAL, ...MUST_NOT_BE_LOWER, REQUIRE_TLS_VARIABLE];
  const rows = await session.query(
    `SHOW GLOBAL VARIABLES WHERE Variable_name IN (${names.map(() => "?").join()})`,
    names,
  );
  await session.query("SET SESSION lc_time_names = 'en_US', cte_max_recursion_depth = 1000");
  const settings = Object.fromEntries(
    rows.map((row) => [row.Variable_name, String(row.Value ?? "")]),
  );
  return {
    ...settings,
    time_zone: await readOffsets(session, settings.time_zone),
    system_time_zone: await readOffsets(session, "SYSTEM"),
    default_time_zone: settings.time_zone,
    clearTextAccounts: (await readClearTextAccounts(session)).join(", "),
  };
}

async function readOffsets(session: Session, zone: string): Promise<string> {
  return (await session.query(OFFSETS_SQL, [zone]))
    .filter(({ shift }, index, all) => shift !== all[index - 1]?.shift)
    .map(({ day, shift }, index) =>
      `UTC${String(shift).replace(/^(?!-)/, "+")}${index === 0 ? "" : ` by ${day}`}`
    ).join(", ");
}

/** Pure. A variable that one of the servers lacks is not compared. */
export function compareSettings(source: Settings, cluster: Settings): SettingDifference[] {
  // A source that uses its system's zone logs the name SYSTEM, which no setting here can redefine.
  const hasOtherSystemZone = source.default_time_zone === "SYSTEM" &&
    source.system_time_zone !== cluster.system_time_zone;
  const skipped = hasOtherSystemZone ? "time_zone" : "system_time_zone";
  const differences = [...MUST_BE_EQUAL, ...MUST_NOT_BE_LOWER].flatMap((name) => {
    if (name === skipped) return [];
    const [there, here] = [source, cluster].map((settings) => comparableValue(name, settings));
    if (there === undefined || here === undefined || there === here) return [];
    const isEnough = MUST_NOT_BE_LOWER.includes(name) && levelOf(here) >= levelOf(there);
    return isEnough ? [] : [{ name, source: there, cluster: here }];
  });
  if (source.clearTextAccounts && cluster[REQUIRE_TLS_VARIABLE] === "ON") {
    const there = `OFF, with clear text from ${source.clearTextAccounts}`;
    differences.push({ name: REQUIRE_TLS_VARIABLE, source: there, cluster: "ON" });
  }
  return differences;
}

/** Pure. The text of `init_connect` is left out, because a report contains no SQL. */
export function describeSettingDifference({ cluster, name, source }: SettingDifference): string {
  return name === "init_connect"
    ? "init_connect differs"
    : `${name} is '${source}' at the source, but '${cluster}' here`;
}

function comparableValue(name: string, settings: Settings): string | undefined {
  const value = settings[name];
  if (value === undefined) return undefined;
  return name === "init_connect"
    ? withoutHold(withoutFenceMarker(value)).trim()
    : value.replace(/^utf8(?=_|$)/, "utf8mb3");
}

const levelOf = (value: string): number => Number({ ON: 1, OFF: 0 }[value] ?? value);
