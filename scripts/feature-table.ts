// Renders the tables of the audit guide from the sources, the table of features and the table of
// permissions.

import { globSync, readFileSync } from "node:fs";
import { FEATURE_NAMES } from "../src/api/features.ts";
import { classifySource, CORE_BOUNDARY, type Part } from "../test/unit/architecture-features.ts";
import { importGraph, imports, type Source } from "../test/unit/architecture-rules.ts";
import packageJson from "../package.json" with { type: "json" };
import { countCode } from "./budgets.ts";
import { type Permission, PERMISSIONS, permissionsFor } from "./permissions.ts";

export const AUDIT_GUIDE = "src/AUDIT.md";

const ROOT = `${import.meta.dirname}/..`;
const PARTS: readonly Part[] = ["core", ...FEATURE_NAMES, "undo", "shared"];
const LINE_TOLERANCE = 0.1;

const read = (path: string): string => readFileSync(`${ROOT}/${path}`, "utf8");
const codeList = (names: readonly string[]): string =>
  [...new Set(names)].toSorted().map((name) => `\`${name}\``).join(", ");

export function featureRows(): string[][] {
  const page = read(AUDIT_GUIDE);
  const sources = globSync("src/**/*.ts", { cwd: ROOT }).map((path) => ({
    path,
    text: read(path),
  }));
  return PARTS.map((part) => {
    const own = sources.filter(({ path }) => classifySource(path).part === part);
    const lines = own.reduce((sum, { text }) => sum + countCode(text), 0);
    const printed = new RegExp(`^\\| ${part} \\| ([\\d,]+) \\|`, "m").exec(page)?.[1];
    const packages = own.flatMap(imports).map((target) => target.split("/")[0] ?? "");
    return [
      part,
      renderLineCount(lines, printed),
      codeList(own.flatMap(({ path }) => classifySource(path).root ?? [])) || "all others",
      part === "core" ? "" : importedParts(own, part).join(", "),
      describePermissions(part),
      codeList(packages.filter((name) => name in packageJson.dependencies)),
    ];
  });
}

/** Keeps the printed figure while it is close enough, so that few commits change the page. */
export function renderLineCount(lines: number, printed = ""): string {
  const error = Math.abs(Number(printed.replaceAll(",", "")) - lines);
  if (error <= lines * LINE_TOLERANCE) return printed;
  return lines.toLocaleString("en-US", { maximumSignificantDigits: 2 });
}

function importedParts(sources: readonly Source[], own: Part): Part[] {
  const imported = [...importGraph(sources).values()].flat().map((to) => classifySource(to).part);
  return PARTS.filter((part) => part !== "core" && part !== own && imported.includes(part));
}

function describePermissions(part: Part): string {
  if (part === "core") return String(countPairs(permissionsFor([])));
  const added = PERMISSIONS.filter(({ features }) => features.some((name) => name === part));
  const resources = added.flatMap(({ resources }) => resources)
    .map((resource) => resource.replace(/\/(status|finalizers)$/, ""));
  return added.length === 0 ? "" : `${countPairs(added)} more, on ${codeList(resources)}`;
}

function countPairs(permissions: readonly Permission[]): number {
  return permissions.reduce(
    (sum, { resources, verbs }) => sum + resources.length * verbs.length,
    0,
  );
}

/** The files in the core that import a feature. */
export function exemptionRows(): string[][] {
  const { exceptions, wiring } = CORE_BOUNDARY;
  return [
    [codeList(wiring), "any feature", "This wiring assembles the commands."],
    ...exceptions.map(({ from, reason, to }) => [codeList([from]), codeList([to]), reason]),
  ];
}
