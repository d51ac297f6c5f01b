// Pure: the SQL expressions that read a column's value without loss.

export const isFloatingPointType = (type: string): boolean => type === "float" || type === "double";

/** True for the types whose exact value is the number that the server stores. */
export const isNumberedType = (type: string): boolean => /^(enum|set|bit)$/.test(type);

export const isNumberOrTimeType = (type: string): boolean =>
  /^((tiny|small|medium|big)?int|decimal|year|date|time|datetime|timestamp)$/.test(type);

/** `name` is the quoted column, and `type` its DATA_TYPE in information_schema. */
export function exactValueSql(name: string, type: string): string {
  // The text of a FLOAT has six digits, and that of an expression 22 characters. JSON has them all.
  if (isFloatingPointType(type)) return `CONCAT(CAST(${name} * 1e0 AS JSON))`;
  // An ENUM's label is ambiguous: '' may be a member, or the value that marks an invalid input.
  return isNumberedType(type) ? `CAST(${name} AS UNSIGNED)` : name;
}

/**
 * The types of a JSON value's scalars, which its text does not show. `column` must be qualified with
 * its table, and group_concat_max_len must be at its maximum. Stored dumps depend on the result.
 */
export function jsonTypesSql(column: string): string {
  return `(SELECT GROUP_CONCAT(JSON_TYPE(v) ORDER BY n)
    FROM JSON_TABLE(${column}, '$**[0]' COLUMNS (n FOR ORDINALITY, v JSON PATH '$')) \`dump scalars\`
    WHERE JSON_TYPE(v) NOT IN ('OBJECT', 'ARRAY', 'NULL'))`;
}
