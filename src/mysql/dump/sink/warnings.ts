// Pure: recognises the server's warnings that mean other data than the dump has. Dumps turn off the
// strict SQL mode, so these are not errors.

const CHANGED_VALUE_CODES = [
  [1048, 1263, 1364], // NULL or no value for a NOT NULL column
  [1264, 1265, 1406], // out of range, rounded or truncated
  [1292, 1299, 1366], // an invalid date, time, number or string
  [1301], // a result above max_allowed_packet, which becomes NULL
].flat();
/** INSERT IGNORE skipped a row. */
const SKIPPED_ROW_CODES = [
  [1062, 1451, 1452], // unique or foreign key
  [1369, 1526, 3819], // view, partition or check constraint
].flat();
/** The parts of a message that differ from row to row. */
const ROW_DETAILS =
  /(?<=^Duplicate entry) '.*?(?= for key '|$)|(?<= value):? ['\d-].*?(?= for column '|$)| at row \d+$|\.$/gs;

/** Returns undefined for a harmless warning. */
export function describeChange(code: number, message: string, table: string): string | undefined {
  const cause = `${table.endsWith(".") ? "" : ` in ${table}`}: ${message.replace(ROW_DETAILS, "")}`;
  if (SKIPPED_ROW_CODES.includes(code)) return `the server skipped rows${cause}`;
  return CHANGED_VALUE_CODES.includes(code) ? `the server changed values${cause}` : undefined;
}

/** The server cuts text at the first byte that is invalid in its character set. */
export const isInvalidText = (change: string): boolean => change.includes("Incorrect string value");
