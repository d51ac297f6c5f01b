// The rule that the core imports no feature. src/api/features.ts says which files belong to a
// feature. Type imports and dynamic imports count. Paths in the lists are relative to src.

import {
  type Feature,
  FEATURES,
  INCLUDED_PARTS,
  type IncludedPart,
} from "../../src/api/features.ts";
import { importGraph, type Source } from "./architecture-rules.ts";

export type Part = Feature | IncludedPart | "core";

export type CoreBoundary = {
  /** The files of the core that may import features, because they only assemble a command. */
  readonly wiring: readonly string[];
  /** Imports from the core to a feature whose removal would obscure a safety rule. */
  readonly exceptions: readonly { from: string; to: string; reason: string }[];
};

export const CORE_BOUNDARY: CoreBoundary = {
  wiring: [
    "main.ts",
    "commands/config.ts",
    "commands/operator/run.ts",
    "commands/operator/features.ts",
    "commands/agent/run.ts",
    "commands/agent/io.ts",
    "commands/agent/tasks.ts",
    "agent/task-list.ts",
    "commands/kubectl-mysql.ts",
    "plugin/commands.ts",
  ],
  exceptions: [{
    from: "agent/act/guard.ts",
    to: "mysql/standby/write-lock.ts",
    reason: "Fencing reads the write lock just before it lifts a fence, so that it never opens a " +
      "standby for writes.",
  }, {
    from: "mysql/queries.ts",
    to: "mysql/standby/site-record.ts",
    reason: "The agent reads the site record with the group's metadata, so that it recognises a " +
      "standby even without the API server.",
  }],
};

const MAX_EXCEPTIONS = 5;

const PART_BY_FOLDER = new Map(
  Object.entries({ ...FEATURES, ...INCLUDED_PARTS }).flatMap(([part, { folders }]) =>
    folders.map((folder) => [folder, part as Part])
  ),
);

const withoutExtension = (name: string): string => name.replace(/\.ts$/, "");

/** The part that a file belongs to and, outside the core, the folder or file that decides it. */
export function classifySource(path: string): { part: Part; root?: string } {
  // Every installation has the same API, so all schemas are in the core.
  if (path.startsWith("src/api/")) return { part: "core" };
  const names = path.split("/");
  const folder = names.findLastIndex((name) => PART_BY_FOLDER.has(name));
  const root = names.slice(1, folder < 0 ? undefined : folder + 1);
  const part = PART_BY_FOLDER.get(withoutExtension(root.at(-1) ?? ""));
  return part ? { part, root: root.join("/") } : { part: "core" };
}

const isCore = (path: string): boolean => classifySource(path).part === "core";

/** One message for each import that crosses the boundary, and for each stale entry of its lists. */
export function boundaryViolations(sources: readonly Source[], boundary: CoreBoundary): string[] {
  const graph = importGraph(sources);
  const wiring = boundary.wiring.map((path) => `src/${path}`);
  // Every wiring file leads to a feature, so importing one crosses the boundary too.
  const isBeyond = (path: string): boolean => !isCore(path) || wiring.includes(path);
  const crossings = [...graph]
    .filter(([from]) => !isBeyond(from))
    .flatMap(([from, targets]) => targets.filter(isBeyond).map((to) => `${from} imports ${to}`));
  const excepted = boundary.exceptions.map(({ from, to }) => `src/${from} imports src/${to}`);
  return [
    ...crossings.filter((crossing) => !excepted.includes(crossing))
      .map((crossing) => `${crossing}: the core may import neither features nor their wiring`),
    ...excepted.filter((crossing) => !crossings.includes(crossing))
      .map((crossing) => `stale exception: ${crossing}`),
    ...wiring.filter((path) => !isCore(path) || !graph.get(path)?.some(isBeyond))
      .map((path) => `stale wiring file: ${path}`),
    ...boundary.exceptions.filter(({ reason }) => reason.trim() === "")
      .map(({ from }) => `the exception for ${from} has no reason`),
    ...excepted.length > MAX_EXCEPTIONS ? [`more than ${MAX_EXCEPTIONS} exceptions`] : [],
  ];
}

/** The folder names in the table of features that no file is under. */
export function unusedFeatureFolders(sources: readonly Source[]): string[] {
  const roots = sources.map(({ path }) => classifySource(path).root?.split("/").at(-1) ?? "");
  return [...PART_BY_FOLDER.keys()].filter((name) => !roots.map(withoutExtension).includes(name));
}
