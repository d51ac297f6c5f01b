// Pure: what a report keeps of objects and logs. A string is redacted unless a rule here allows it,
// so a new field cannot leak.

import { AGENT_REPORT_ANNOTATION } from "../../api/labels.ts";
import { parseJson } from "../../base/json.ts";
import { filterMessage, REDACTED } from "./wording.ts";

const setOf = (words: string): ReadonlySet<string> => new Set(words.trim().split(/\s+/));

/** The fields that hold a name, a version, a quantity or one of a few constants. */
const PLAIN_FIELDS = setOf(`
  apiVersion kind name namespace uid finalizers fieldPath type status reason phase state role action
  level component controller task cluster pod member members primary instance scheduledMember seed
  job server kept equal different differFrom sides registered pending needRestart setting node
  nodeName host hostname clusterName serviceName serviceAccountName secretName claimName volumeName
  storageClassName priorityClassName image imageID exporterImage repository version agentVersion
  serverVersion serverUuid groupName viewId epoch gtid gtids gtidExecuted errant beyond
  membersSummary disabledFeatures cpu memory storage ephemeral-storage size storedSize volumeSize
  maxSize sizeLimit accessModes volumeMode mountPath protocol qosClass restartPolicy imagePullPolicy
  operator effect topologyKey whenUnsatisfiable externalTrafficPolicy completeOutage diverged
  applierError consistency deletionPolicy method previousData fate waiting origin access verify
  identity region timeZone characterSet collation liveSettings switchover gtidNumbering
  currentRevision updateRevision volumeClass volumeAttributesClassName trafficDistribution fullEvery
  scope applier condition days start duration resourceVersion`);
/** Excludes sentences, URLs and `user:password@host`. */
const PLAIN_VALUE = /^(?!.*\/\/)[\w.,:/+-]*(@sha256:[\da-f]{64})?$/;
const MESSAGE_FIELDS = setOf(`
  message msg err error cause why warning progress archive obstacles upgradeObstacles cutover cost
  undecided scheduleWarning keepRefusal`);
const TIME_FIELD = /[tT]ime|At$|^(at|since|earliest|latest)$|^(last|next)[A-Z]/;
const TIME = /^\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/;
/** A name, a state with its role, or a condition's status with its reason. */
const TRANSITION = /^[\w.-]+( [A-Za-z]+)?$/;
const CRON = /^(never|@[a-z]+|[\d*/,-]+( [\d*/,-]+){4})$/;
/** Users choose the keys or the types here, so the rules for fields do not apply. */
const FREE_FIELDS = setOf("value args command options volumeAttributes parameters excerpts");
const MAP_FIELDS = setOf("labels matchLabels annotations nodeSelector selector");
const PLAIN_KEY =
  /^v1alpha1\.mysql\.oracle\.com\/|^mysql\.oracle\.com\/(readable|replica-reads|client-of|set-primary|restart-next|heartbeat|native-foreign-keys|\w+-image)$|^(topology\.)?kubernetes\.io\/(zone|arch|os)$/;
const NUMERIC_OPTION =
  /^(loose_)?(innodb|max|binlog|replica|group_replication|table|thread|sync|sql|log|lower)_|_(size|timeout|time|limit)$/;
const NAMED_OPTION =
  /^(sql_mode|transaction_isolation|(character_set|collation)_server|default_time_zone|innodb_flush_method)$/;

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === "object" && value !== null;

function mapValues(object: object, map: (value: unknown, key: string) => unknown): object {
  const entries = Object.entries(object).filter(([key]) => key !== "managedFields");
  return Object.fromEntries(entries.map(([key, value]) => [key, map(value, key)]));
}

const keepIf = (value: unknown, form: RegExp): unknown =>
  !isObject(value) && form.test(String(value)) ? value : REDACTED;

/** Filters an object, or the value of its `field`. */
export function filterValue(value: unknown, field = ""): unknown {
  if (FREE_FIELDS.has(field)) return REDACTED;
  if (Array.isArray(value)) return value.map((item) => filterValue(item, field));
  if (isObject(value)) {
    return mapValues(value, (item, key) => {
      if (field === "mysqld") return filterOption(item, key);
      const isField = !MAP_FIELDS.has(field) || key === AGENT_REPORT_ANNOTATION;
      if (isField) return filterValue(item, key);
      return PLAIN_KEY.test(key) ? keepIf(item, PLAIN_VALUE) : REDACTED;
    });
  }
  if (typeof value !== "string") return value;
  if (field === "lastValidSpec" || field === AGENT_REPORT_ANNOTATION) {
    const json = parseJson(value);
    return isObject(json) ? filterValue(json) : REDACTED;
  }
  if (MESSAGE_FIELDS.has(field)) return filterMessage(value);
  if (PLAIN_FIELDS.has(field)) return PLAIN_VALUE.test(value) ? value : filterMessage(value);
  if (field === "from" || field === "to") return keepIf(value, TRANSITION);
  if (field === "schedule" || field === "verifySchedule") return keepIf(value, CRON);
  return TIME_FIELD.test(field) ? keepIf(value, TIME) : REDACTED;
}

function filterOption(value: unknown, key: string): unknown {
  const name = key.replaceAll("-", "_");
  if (NAMED_OPTION.test(name)) return keepIf(value, PLAIN_VALUE);
  const isNumber = NUMERIC_OPTION.test(name) && /^[\d.]+[KMGT]?$/i.test(String(value));
  return isNumber ? value : keepIf(value, /^(ON|OFF|true|false|0|1)$/i);
}

const MYSQLD_HEAD =
  /^\d{4}-[\d-]+T[\d:.Z+-]+ \d+ \[(System|ERROR|Warning|Note)\] \[MY-\d{6}\] \[(Server|InnoDB|Repl|Clone)\] (Plugin \w+ reported: ')?/;
/** With `--log-format text`. */
const TEXT_HEAD = /^\d{4}-[\d-]+T[\d:.]+Z (DEBUG|INFO|WARN|ERROR) +/;
/** This program's log messages are constants, as a unit test checks. The form is a second guard. */
const CONSTANT_MESSAGE = /^[A-Za-z][A-Za-z_ ,;'-]*$/;

/**
 * `isOwn` says that the container runs this program. Consecutive lines of which nothing is left
 * become one.
 */
export function filterLog(log: string, isOwn: boolean): string {
  return log.split("\n").filter(Boolean).map((line) => filterLine(line, isOwn) || REDACTED)
    .filter((line, at, all) => line !== REDACTED || all[at - 1] !== REDACTED).join("\n");
}

function filterLine(line: string, isOwn: boolean): string {
  const record = parseJson(line);
  if (isObject(record) && TIME.test(String(record.time)) && typeof record.msg === "string") {
    const { err, level, msg, time } = record;
    const isConstant = isOwn && CONSTANT_MESSAGE.test(msg);
    if (isConstant) return JSON.stringify({ ...filterValue(record) as object, msg });
    // The fields of another program's record could mean anything.
    return JSON.stringify(filterValue({ time, level, msg, err: err && String(err) }));
  }
  const [head = ""] = MYSQLD_HEAD.exec(line) ?? TEXT_HEAD.exec(line) ?? [];
  const text = line.slice(head.length);
  const [msg = ""] = text.split(/ \w+=/, 1);
  if (isOwn && TEXT_HEAD.test(line) && CONSTANT_MESSAGE.test(msg)) {
    return `${head}${msg} ${filterMessage(text.slice(msg.length))}`.trimEnd();
  }
  return head.replace(/Plugin .*/, "") + filterMessage(text);
}
