// Pure: lifts the query limits that a server's configuration sets for applications.

/**
 * Assignments for SET SESSION. Without them, max_execution_time and max_join_size abort a long
 * query, and sql_select_limit truncates a result without an error.
 */
export const NO_QUERY_LIMITS =
  "max_execution_time = 0, sql_big_selects = ON, sql_select_limit = 18446744073709551615";
