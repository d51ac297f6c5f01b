// Generates the tables of the API reference from the schemas, conditions and Events in src.
// generate-crds.ts writes each table between the markers <!-- NAME --> and <!-- /NAME --> of its
// page, so the reference cannot drift from the code.

import type { z } from "zod";
import { clusterSpecSchema, clusterStatusSchema } from "../src/api/cluster/cluster.ts";
import { APPLICATION_CONDITION_REASONS } from "../src/api/application/common-fields.ts";
import { databaseSpecSchema } from "../src/api/application/database.ts";
import { userSpecSchema, userStatusSchema } from "../src/api/application/user.ts";
import { backupSpecSchema, backupStatusSchema } from "../src/api/backup/backup.ts";
import { scheduleSpecSchema, scheduleStatusSchema } from "../src/api/backup/backup-schedule.ts";
import {
  BACKUP_CONDITION_REASONS,
  BACKUP_CONDITION_TYPES,
  CLUSTER_CONDITION_REASONS,
  CLUSTER_CONDITION_TYPES,
  RESTORE_CONDITION_REASONS,
  RESTORE_CONDITION_TYPES,
  SCHEDULE_CONDITION_REASONS,
  SCHEDULE_CONDITION_TYPES,
  WAIT_REASONS,
} from "../src/api/conditions.ts";
import { clusterCrdDefinition, type CrdDefinition } from "../src/api/definition.ts";
import { operatorManagedVariables } from "../src/api/cluster/mysqld-field.ts";
import { restoreSpecSchema, restoreStatusSchema } from "../src/api/backup/restore.ts";
import { storageProviderSchema } from "../src/api/backup/storage-provider.ts";
import type { Reason, Reasons } from "../src/api/reason.ts";
import { CLUSTER_EVENT_DEFINITIONS } from "../src/controllers/cluster/status/events.ts";
import { whySettingIsForbidden } from "../src/mysql/config/my-cnf.ts";
import { auditRows } from "./audit-table.ts";
import { AUDIT_GUIDE, exemptionRows, featureRows } from "./feature-table.ts";
import { PERMISSIONS } from "./permissions.ts";
import { type Schema, structuralSchema } from "./structural-schema.ts";

/** Fields whose subfields are not listed: Kubernetes' own types, and types with their own table. */
const COLLAPSED_FIELDS = [
  "affinity",
  "tolerations",
  "topologySpreadConstraints",
  "securityContext",
  "volumeClaimTemplate",
  "backupVolumeClaimTemplate",
  "resources.server",
  "resources.agent",
  "services.replicas",
  "initFrom.until",
  "storageProvider",
  "backupTemplate",
  "sidecars",
  "volumes",
  "server",
  "serviceAccountMetadata",
  "secret",
  "initSql",
];

/** Status fields that every kind has. The page describes them once. */
const COMMON_STATUS_FIELDS = ["observedGeneration", "conditions"];

type Node = Schema & {
  type?: string;
  description?: string;
  default?: unknown;
  properties?: Record<string, Node>;
  items?: Node;
  additionalProperties?: Node;
  enum?: unknown[];
};

/** Markdown tables by marker name. */
type Tables = Readonly<Record<string, string>>;

/** Descriptions by condition type. */
type Meanings = Readonly<Record<string, string>>;

/** The tables of each reference page, by the page's path from the root of the repository. */
export function renderTables(): Map<string, Tables> {
  return new Map([
    ["deploy/docs/reference/api.md", specTables()],
    ["deploy/docs/reference/status.md", statusTables()],
    ["deploy/docs/security.md", { permissions: permissionTable() }],
    ["src/agent/AUDIT.md", auditTables()],
    [AUDIT_GUIDE, {
      features: table(
        ["part", "lines", "paths", "imports", "permissions", "packages"],
        featureRows(),
      ),
      boundary: table(["file", "may import", "why"], exemptionRows()),
    }],
  ]);
}

function auditTables(): Tables {
  const { actions, tasks } = auditRows();
  return {
    tasks: table(["task", "changes", "runs on", "interval", "while paused", "file", "test"], tasks),
    actions: table(["action", "changes", "decided in", "performed in"], actions),
  };
}

function permissionTable(): string {
  const rows = PERMISSIONS.toSorted((a, b) => a.features.length - b.features.length)
    .map(({ features, purpose, resources, verbs }) => [
      resources.map(code).join(", "),
      verbs.join(", "),
      features.join(", ") || "core",
      purpose,
    ]);
  return table(["resource", "verbs", "needed by", "purpose"], rows);
}

function specTables(): Tables {
  return {
    "spec": specTable(clusterSpecSchema),
    "refused": refusedVariableTable(),
    "backup-spec": specTable(backupSpecSchema),
    "storage": specTable(storageProviderSchema),
    "restore-spec": specTable(restoreSpecSchema),
    "schedule-spec": specTable(scheduleSpecSchema),
    "database-spec": specTable(databaseSpecSchema),
    "user-spec": specTable(userSpecSchema),
  };
}

function statusTables(): Tables {
  const operatorReasons = Object.entries(CLUSTER_CONDITION_REASONS).filter(([reason]) =>
    !(reason in WAIT_REASONS)
  );
  return {
    "columns": columnTable(clusterCrdDefinition),
    "conditions": conditionTable(CLUSTER_CONDITION_TYPES),
    "reasons": reasonTable(Object.fromEntries(operatorReasons)),
    "wait-reasons": reasonTable(WAIT_REASONS),
    "status": statusTable(clusterStatusSchema, [
      "bootstrap",
      "recovery",
      "recoveryWindow",
      "replica",
      "promotion",
      "history",
      "trial",
      "warnings",
    ]),
    "events": eventTable(),
    "backup-status": statusTable(backupStatusSchema),
    "backup-conditions": conditionTable(BACKUP_CONDITION_TYPES),
    "backup-reasons": reasonTable(BACKUP_CONDITION_REASONS),
    "restore-status": statusTable(restoreStatusSchema, ["restoredTo"]),
    "restore-conditions": conditionTable(RESTORE_CONDITION_TYPES, BACKUP_CONDITION_TYPES),
    "restore-reasons": reasonTable(RESTORE_CONDITION_REASONS),
    "schedule-status": statusTable(scheduleStatusSchema),
    "schedule-conditions": conditionTable(SCHEDULE_CONDITION_TYPES),
    "schedule-reasons": reasonTable(SCHEDULE_CONDITION_REASONS),
    "user-status": statusTable(userStatusSchema),
    "user-reasons": reasonTable(APPLICATION_CONDITION_REASONS),
  };
}

/** Returns the page with the text between each pair of markers replaced by its table. */
export function fillTables(page: string, tables: Tables): string {
  let filled = page;
  for (const [name, content] of Object.entries(tables)) {
    const opening = `<!-- ${name} -->\n`;
    const start = filled.indexOf(opening);
    const end = filled.indexOf(`<!-- /${name} -->`);
    if (start < 0 || end < start) throw new Error(`the page has no markers for the table ${name}`);
    filled = filled.slice(0, start + opening.length) + content + filled.slice(end);
  }
  return filled;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]): string => `| ${cells.map(escape).join(" | ")} |\n`;
  return `${line(head)}${"|---".repeat(head.length)}|\n${rows.map(line).join("")}`;
}

const escape = (cell: string): string => cell.replaceAll("|", "\\|");
const code = (text: string): string => `\`${text}\``;

/** Omits the conditions that have the same meaning in `listedAbove`. */
function conditionTable(types: Meanings, listedAbove: Meanings = {}): string {
  const rows = Object.entries(types)
    .filter(([type, meaning]) => listedAbove[type] !== meaning)
    .map(([type, meaning]) => [code(type), meaning]);
  return table(["condition", "True means"], rows);
}

/** Events that are named after a condition reason share one row per type. */
function eventTable(): string {
  const groups = Map.groupBy(
    Object.entries(CLUSTER_EVENT_DEFINITIONS),
    ([reason, { type }]) => reason in CLUSTER_CONDITION_REASONS ? type : reason,
  );
  const rows = [...groups.values()].map((events) => {
    const { type, when } = events[0]![1];
    const shared = "the [reason](#reasons) of the same name applies";
    return [events.map(([reason]) => code(reason)).join(", "), type, events[1] ? shared : when];
  });
  return table(["reason", "type", "when"], rows);
}

/** Lists the reasons to act on first. */
function reasonTable(reasons: Reasons): string {
  const rows = ["act", "wait", "information"].flatMap((level) =>
    Object.entries(reasons).filter(([, reason]) => reason.level === level)
      .map(([name, reason]) => [code(name), describeLevel(reason), reason.meaning])
  );
  return table(["reason", "level", "meaning"], rows);
}

function describeLevel(reason: Reason): string {
  if (reason.level !== "wait") return reason.level;
  const minutes = reason.limitMinutes;
  return minutes < 60 ? `wait ${minutes} min` : `wait ${minutes / 60} h`;
}

/** Variables that are refused for the same reason share a row. */
function refusedVariableTable(): string {
  const byReason = Map.groupBy(
    operatorManagedVariables,
    (name) => whySettingIsForbidden(name) ?? "",
  );
  const rows = [...byReason].map(([reason, names]) => [names.map(code).join(", "), reason]);
  return table(["variable", "why"], rows);
}

function columnTable({ columns }: CrdDefinition): string {
  const rows = columns.map(({ name, description, priority }) => [
    priority === undefined ? name.toUpperCase() : `${name.toUpperCase()} (wide)`,
    description,
  ]);
  return table(["column", "shows"], rows);
}

function specTable(schema: z.ZodType): string {
  const fields = listFields(structuralSchema(schema) as Node, COLLAPSED_FIELDS);
  const rows = fields.map(([path, node]) => [code(path), typeOf(node), describeWithDefault(node)]);
  return table(["field", "type", "meaning"], rows);
}

function statusTable(schema: z.ZodType, collapsed: readonly string[] = []): string {
  const fields = listFields(structuralSchema(schema) as Node, collapsed);
  const rows = fields
    .filter(([path]) => !COMMON_STATUS_FIELDS.some((common) => path.startsWith(common)))
    .map(([path, node]) => [code(path), describeWithValues(node)]);
  return table(["field", "meaning"], rows);
}

/** Lists every field with its path, depth first. `collapsed` has paths or their last segments. */
function listFields(node: Node, collapsed: readonly string[], prefix = ""): [string, Node][] {
  return Object.entries(node.properties ?? {}).flatMap(([name, child]): [string, Node][] => {
    const path = prefix + name;
    const field: [string, Node] = [path, child];
    const isCollapsed = collapsed.includes(name) || collapsed.includes(path);
    if (isCollapsed || isReference(child.items ?? child)) return [field];
    const childPrefix = child.items ? `${path}[].` : `${path}.`;
    return [field, ...listFields(child.items ?? child, collapsed, childPrefix)];
  });
}

/** True for an object whose only field is `name`. */
function isReference(node: Node): boolean {
  return Object.keys(node.properties ?? {}).join() === "name";
}

function typeOf(node: Node): string {
  if (node.enum) return node.enum.map(String).join(", ");
  if (node.additionalProperties) return "map";
  if (isReference(node)) return code("{name}");
  if (node.items && isReference(node.items)) return code("[{name}]");
  return node.type ?? "";
}

/** The field's description, followed by its default unless the description gives one. */
function describeWithDefault({ default: value, description = "" }: Node): string {
  const hasScalarDefault = value !== undefined && typeof value !== "object";
  if (!hasScalarDefault || /\bdefault\b/i.test(description)) return description;
  return `${description} Default: ${String(value)}.`;
}

/** The field's description, followed by its enum values unless the description names them all. */
function describeWithValues({ description = "", enum: values = [] }: Node): string {
  if (values.every((value) => description.includes(String(value)))) return description;
  const isWaitReason = values.every((value) => String(value) in WAIT_REASONS);
  const list = isWaitReason ? "the agents' [reasons](#reasons)" : values.join(", ");
  return `${description} Values: ${list}.`;
}
