// Pure: the options of mysqldump, shared by logical backups and `kubectl mysql export`.

import { NO_QUERY_LIMITS_FLAG } from "../query-limits.ts";

/**
 * The flags for mysqldump. The dump runs in one transaction and takes no lock. It includes routines
 * and events, which mysqldump omits by default. It omits GTIDs, because a group rejects another
 * server's GTIDs and because reading them takes a global lock.
 */
export const MYSQLDUMP_FLAGS = [
  "--single-transaction",
  "--routines",
  "--events",
  "--triggers",
  "--hex-blob",
  "--no-tablespaces",
  "--default-character-set=utf8mb4",
  "--set-gtid-purged=OFF",
  "--max-allowed-packet=1G",
  NO_QUERY_LIMITS_FLAG,
];
