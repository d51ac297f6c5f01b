// Pure: removes the values of rows from MySQL's errors, which reach readers who may not read rows.
//
// MySQL escapes nothing in a message, so the end of a value cannot be found. A message is therefore
// kept only up to the first quotation or number that is not known to be a name or a position.

export const HIDDEN_VALUE = "[hidden]";

const NAMED = "table|column|key|index|constraint|name|database|view|trigger|function|collation|" +
  "type|user|definer|variable|engine|character set|transaction|channel|record in|default value for";
const WITHOUT_VALUES = new RegExp(
  `^(?:${
    [
      `(?:${NAMED}):? \\(?'[^']*'(?:@'[^']*')?`,
      "`[^`]*`",
      "(?:on table|log) [^\\s'\"]+",
      "(?:error|error_code|worker|end_log_pos|column|row|line):? \\d+",
      // An applier quotes the error of a statement.
      "error '",
      "[a-z_][\\w$.]*(?:-\\d{6}\\b|'[st](?= ))?",
      "[^\\w'\"`-]|-(?!\\d)",
    ].join("|")
  })*`,
  "i",
);
const FINAL_NAME = /.*( for (?:key|column) '[^']*'(?: at row \d+)?)(?=\.?$|, Error_code)/;
const FAILED_STATEMENT = /^(.*?)(' on query\. Default database: '[^']*'\. Query: ')(.*)$/;
const STATEMENT_HEAD = /^(?:`[^`]*`|[a-z_][\w$]*|[ .,])*/i;
/** SIGNAL lets an application word the whole message. */
const SIGNAL_ERRORS = [1642, 1643, 1644];

/** Keeps the words, names and error numbers of an error, and the head of a statement in it. */
export function withoutValues(message: string, errno = 0): string {
  if (SIGNAL_ERRORS.includes(errno)) return HIDDEN_VALUE;
  const text = message.replace(/\s+/g, " ");
  const [, error = text, intro = "", statement = ""] = FAILED_STATEMENT.exec(text) ?? [];
  const [kept = ""] = WITHOUT_VALUES.exec(error) ?? [];
  const rest = kept === error ? "" : HIDDEN_VALUE + (FINAL_NAME.exec(error)?.[1] ?? "");
  const [head = ""] = STATEMENT_HEAD.exec(statement) ?? [];
  return kept + rest + intro + (head.length + 1 < statement.length ? `${head}...'` : statement);
}

/** Only the errors of an applier and of a scheduled event bring rows into mysqld's log. */
const RELAYED_ERROR =
  /(?:(?:Replica|Slave)(?: SQL|:)|Worker \d+ failed|Could not execute \w+ event|Error ').*/s;
const EVENT_ERROR = /(?<=Event Scheduler: \[.*?\] ).*/s;

/** For a line of mysqld's log or of MySQL Shell. Other lines keep their addresses and numbers. */
export function withoutRelayedValues(line: string): string {
  return line.replace(EVENT_ERROR, HIDDEN_VALUE)
    .replace(RELAYED_ERROR, (error) => withoutValues(error));
}

const STORED_VALUE =
  /(?<=Duplicate entry |value:? |near )['"].*['"](?= for (?:key|column) | at line )|(?<=partition for value )-?\d+/gs;

/** Stored data up to 0.6.0: a status message quotes MySQL's error among its own sentences. */
export const withoutStoredValues = (message: string): string =>
  message.replace(STORED_VALUE, HIDDEN_VALUE);

/**
 * A shell loop that does the work of `withoutRelayedValues` in the MySQL image. It also drops the
 * statement in a crash report, and the records that InnoDB prints for a damaged index. It leaves
 * the filtered line in `$line` for the commands in `then`, and avoids `$$` and `$(`, which
 * Kubernetes would expand.
 */
export const renderLogFilter = (
  then: string,
): string => `isQuery=; while IFS= read -r line || [ -n "$line" ]; do
  case $line in
    'Query ('*) isQuery=1;;
    'Connection ID'*|[0-9][0-9][0-9][0-9]-*Z\\ *) isQuery=;;
  esac
  [ -z "$isQuery" ] || continue
  case $line in
    *'] Event Scheduler: ['*)
      rest=\${line#*Scheduler: }
      line="\${line%%Scheduler: *}Scheduler: \${rest%%] *}] ${HIDDEN_VALUE}";;
    *'] Replica SQL'*|*'] Slave SQL'*|*'] Replica: '*|*'] Slave: '*)
      rest=\${line#*: }
      rest=\${rest#Worker *; }
      rest=\${rest#Error \\'}
      kept=\${rest%%[\\'\\"]*}
      kept=\${kept%%[ -][0-9]*}
      code=; case $rest in *'Error_code: MY-'*) code=" Error_code: MY-\${rest##*MY-}";; esac
      [ "$kept" = "$rest" ] || line="\${line%%: *}: \${kept% } ${HIDDEN_VALUE}$code";;
    *'; hex '*) continue;;
    *'(info_bits='*) line="\${line%%(info_bits=*}${HIDDEN_VALUE}";;
  esac
  ${then}
done`;
