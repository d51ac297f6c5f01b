// Pure: the query for the columns whose values a dump may lose. MySQL shows a four-byte
// character in an ENUM or SET definition as "?", also to mysqldump.

/** The question mark is in hexadecimal, so that a client does not take it for a placeholder. */
export const LOSSY_COLUMNS_SQL = `
  SELECT CONCAT_WS('.', TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME) name FROM information_schema.COLUMNS
   WHERE DATA_TYPE IN ('enum', 'set') AND INSTR(COLUMN_TYPE, _utf8mb4 x'3F') > 0`;
