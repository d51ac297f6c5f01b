// The tables of src/api/README.md, made from the schemas and tables of src/api: fields with their defaults,
// conditions, reasons, labels and annotations, status, columns. generate-crds.ts writes them between the
// markers of that file, so that the documentation of the API cannot say something else than the API.

import type { z } from "zod";
import { clusterSpecSchema, clusterStatusSchema } from "../src/api/cluster/cluster.ts";
import { backupSpecSchema, backupStatusSchema } from "../src/api/backup/backup.ts";
import { scheduleSpecSchema, scheduleStatusSchema } from "../src/api/backup/backup-schedule.ts";
import {
  BACKUP_CONDITION_TYPES,
  BACKUP_REASONS,
  CONDITION_TYPES,
  REASONS,
  RESTORE_CONDITION_TYPES,
  RESTORE_REASONS,
  SCHEDULE_CONDITION_TYPES,
  SCHEDULE_REASONS,
  WAIT_REASONS,
} from "../src/api/conditions.ts";
import { clusterDefinition, type Definition } from "../src/api/definition.ts";
import { refusedVariables } from "../src/api/cluster/mysqld-field.ts";
import { restoreSpecSchema, restoreStatusSchema } from "../src/api/backup/restore.ts";
import { storageProviderSchema } from "../src/api/backup/storage-provider.ts";
import { refusalReason } from "../src/mysql/config/my-cnf.ts";
import { type Schema, structuralSchema } from "./structural-schema.ts";

/** Fields whose parts are documented elsewhere: Kubernetes' own types, and what has a table of its own. */
const EMBEDDED = new Set([
  "affinity",
  "tolerations",
  "topologySpreadConstraints",
  "securityContext",
  "volumeClaimTemplate",
  "backupVolumeClaimTemplate",
  "conditions",
  "storageProvider",
  "backupTemplate",
]);

type Node = Schema & {
  type?: string;
  description?: string;
  default?: unknown;
  properties?: Record<string, Node>;
  items?: Node;
  additionalProperties?: Node;
  enum?: unknown[];
};

/** Marker name → text of the table that stands between its markers. */
export function renderTables(): Map<string, string> {
  const waits = new Set(Object.keys(WAIT_REASONS));
  const ours = Object.entries(REASONS).filter(([reason]) => !waits.has(reason));
  const wordTable = (head: string, words: Readonly<Record<string, string>>) =>
    table([head, "meaning"], Object.entries(words).map(quoteFirst));
  const typeTable = (types: Readonly<Record<string, string>>) =>
    table(["type", "True means"], Object.entries(types).map(quoteFirst));
  const specHead = ["field", "type", "default", "meaning"];
  const statusHead = ["field", "type", "meaning"];
  return new Map([
    ["spec", fieldTable(clusterSpecSchema, specHead)],
    ["status", fieldTable(clusterStatusSchema, statusHead)],
    ["conditions", typeTable(CONDITION_TYPES)],
    ["reasons", table(["reason", "meaning"], ours.map(quoteFirst))],
    ["wait-reasons", wordTable("reason", WAIT_REASONS)],
    ["columns", columnTable(clusterDefinition)],
    ["backup-spec", fieldTable(backupSpecSchema, specHead)],
    ["schedule-spec", fieldTable(scheduleSpecSchema, specHead)],
    ["schedule-status", fieldTable(scheduleStatusSchema, statusHead)],
    ["schedule-conditions", typeTable(SCHEDULE_CONDITION_TYPES)],
    ["schedule-reasons", wordTable("reason", SCHEDULE_REASONS)],
    ["storage", fieldTable(storageProviderSchema, specHead)],
    ["backup-status", fieldTable(backupStatusSchema, statusHead)],
    ["backup-conditions", typeTable(BACKUP_CONDITION_TYPES)],
    ["backup-reasons", wordTable("reason", BACKUP_REASONS)],
    ["restore-spec", fieldTable(restoreSpecSchema, specHead)],
    ["restore-status", fieldTable(restoreStatusSchema, statusHead)],
    ["restore-conditions", typeTable(RESTORE_CONDITION_TYPES)],
    ["restore-reasons", wordTable("reason", RESTORE_REASONS)],
    ["refused", table(["variable", "why"], refusedVariables.map(refusal))],
  ]);
}

/** The text with the content of every marked section replaced. */
export function fillTables(text: string): string {
  let filled = text;
  for (const [name, content] of renderTables()) {
    const [begin, end] = [`<!-- ${name} -->\n`, `<!-- /${name} -->`];
    const [from, to] = [filled.indexOf(begin), filled.indexOf(end)];
    if (from < 0 || to < from) throw new Error(`src/api/README.md has no section ${name}`);
    filled = filled.slice(0, from + begin.length) + content + filled.slice(to);
  }
  return filled;
}

function table(head: readonly string[], rows: readonly (readonly string[])[]): string {
  const lines = [head, head.map(() => "---"), ...rows];
  return lines.map((cells) => `| ${cells.map(escape).join(" | ")} |\n`).join("");
}

const escape = (cell: string): string => cell.replaceAll("|", "\\|");
const quoteFirst = ([name, meaning]: [string, string]): string[] => [`\`${name}\``, meaning];
const refusal = (name: string): string[] => [`\`${name}\``, refusalReason(name) ?? ""];

function columnTable({ columns }: Definition): string {
  return table(
    ["column", "shows", "source"],
    columns.map(({ name, description, jsonPath, priority }) => [
      priority === undefined ? name.toUpperCase() : `${name.toUpperCase()} (wide)`,
      description,
      `\`${jsonPath}\``,
    ]),
  );
}

function fieldTable(schema: z.ZodType, head: readonly string[]): string {
  const hasDefault = head.includes("default");
  const rows = fieldsOf(structuralSchema(schema) as Node).map(([path, node]) => [
    `\`${path}\``,
    typeOf(node),
    ...(hasDefault ? [defaultOf(node)] : []),
    node.description ?? "",
  ]);
  return table(head, rows);
}

function fieldsOf(node: Node, prefix = ""): [string, Node][] {
  return Object.entries(node.properties ?? {}).flatMap(([name, child]): [string, Node][] => {
    const path = prefix + name;
    const own: [string, Node] = [path, child];
    if (EMBEDDED.has(name)) return [own];
    if (child.items?.properties) return [own, ...fieldsOf(child.items, `${path}[].`)];
    return [own, ...fieldsOf(child, `${path}.`)];
  });
}

function typeOf(node: Node): string {
  if (node.enum) return node.enum.map(String).join(", ");
  if (node.additionalProperties) return "map";
  return node.type ?? "";
}

function defaultOf({ default: value }: Node): string {
  return value === undefined || typeof value === "object" ? "" : `\`${String(value)}\``;
}
