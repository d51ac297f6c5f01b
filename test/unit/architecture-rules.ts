// The architecture of src/README.md as rules over source files.

import { dirname, join } from "node:path";

/** Floor of each folder of src; files directly in src are the top floor. */
const FLOORS: Readonly<Record<string, number>> = {
  base: 0,
  kube: 1,
  mysql: 1,
  objectstore: 1,
  api: 2,
  runtime: 2,
  access: 2,
  controllers: 3,
  agent: 3,
  backup: 3,
  plugin: 3,
  cli: 4,
};
const TOP_FLOOR = 4;

/** Rooms of src/agent: each knows those before it. What lies in the folder itself comes first, the loop last. */
const ROOMS = ["", "init", "decide", "observe", "publish", "act", "tasks", "loop"];

/** The operator never dials MySQL: of src/mysql, floors that it is built from may only use these. */
const PURE_MYSQL = [
  "config/my-cnf.ts",
  "replication/gtid.ts",
  "shell/group-view.ts",
  "replication/view-id.ts",
];

const LOADERS = /^src\/(base\/(load|http-agent)|cli\/config)\.ts$/;
/** Who may touch what is outside the process. */
const DOORS: readonly { what: RegExp; name: string; files: RegExp }[] = [
  {
    name: "undici",
    what: /"(undici|node:http2)["/]/,
    files: /^src\/(base\/http-agent|kube\/(transport|dispatcher)|objectstore\/s3-keys)\.ts$/,
  },
  { name: "packages by name", what: /createRequire|\/load\.ts"/, files: LOADERS },
  { name: "mysql2", what: /from "mysql2/, files: /^src\/mysql\/session\.ts$/ },
  {
    name: "child_process",
    what: /from "node:child_process"/,
    files: /^src\/(mysql\/(exec|pipe)|plugin\/kubectl)\.ts$/,
  },
  {
    name: "the HTTP server",
    what: /from "node:https?"/,
    files: /^src\/runtime\/health-server\.ts$/,
  },
  {
    name: "environment and arguments",
    what: /\bprocess\.(env|argv)\b/,
    files: /^src\/(cli\/config|main|kubectl-mysql)\.ts$/,
  },
  {
    name: "time and chance",
    what:
      /\b(Date\.now|new Date\(\)|setTimeout|setInterval|setImmediate|Math\.random|performance\.now)\b/,
    files: /^src\/base\/clock\.ts$/,
  },
  {
    name: "a private interface of Node.js or of a package",
    what: /(\.|\[["'])_\w|\b_\w+\??:|\bprocess\.binding\b|\bgetOwnPropertySymbols\b/,
    files: /^$/,
  },
  { name: "the console", what: /\bconsole\.\w+\(/, files: /^$/ },
];

/** Files that decide, build or describe: no waiting, no outside, no clock. */
const PURE = [
  /^src\/base\/backoff\.ts$/,
  /^src\/kube\/(request|watcher|watch-input|resource|api-error)\.ts$/,
  /^src\/mysql\/\w+\/(request|output|failure|group-view|gtid|my-cnf|accounts)\.ts$/,
  /^src\/api\//,
  /^src\/backup\/create\/donor\.ts$/,
  /^src\/controllers\/(?!write)\w+\/((render|status)\/.*|plan|classify|status)\.ts$/,
  /^src\/agent\/(decide\/.*|publish\/(probe|report))\.ts$/,
];
const IMPURE = /\basync\b|\bawait\b|from "node:(fs|net|http|https|http2|child_process|crypto)/;

export const DISHONEST_NAME = /(^|\/)(utils?|helpers?|common|misc|shared|lib|types)(\.ts)?(\/|$)/;
export const NOT_ERASABLE =
  /^\s*(export\s+)?(const\s+)?enum\s|^\s*(export\s+)?namespace\s|^\s*(await )?using\s/m;

export type Source = { path: string; text: string };

function imports(source: Source): string[] {
  return [
    ...source.text.matchAll(/^\s*(?:import|export)\b[^;]*?from "([^"]+)"|^import "([^"]+)"/gms),
  ]
    .map((match) => match[1] ?? match[2] ?? "");
}

/** Code without comments and string contents' newlines: what rules about identifiers look at. */
export function code(source: Source): string {
  return source.text.replace(/\/\*[\s\S]*?\*\//g, "").replace(/(^|\s)\/\/.*$/gm, "$1");
}

function folderOf(path: string): string {
  return path.split("/")[1]?.replace(/\.ts$/, "") ?? "";
}

function floorOf(path: string): number {
  return path.split("/").length === 2 ? TOP_FLOOR : FLOORS[folderOf(path)] ?? Number.NaN;
}

/** The room of a file of the agent; -1 for any other file. */
function roomOf(path: string): number {
  const match = /^src\/agent\/(?:(\w+)\/|(loop)\.ts$)?/.exec(path);
  return match === null ? -1 : ROOMS.indexOf(match[1] ?? match[2] ?? "");
}

/** Every way in which one source breaks the rules, as sentences. */
export function violations(source: Source): string[] {
  const found: string[] = [];
  const floor = floorOf(source.path);
  if (Number.isNaN(floor)) {
    found.push(`${source.path} is on no floor: src/${folderOf(source.path)}`);
  }
  for (const target of imports(source)) found.push(...importViolations(source, target));
  const text = code(source);
  for (const door of DOORS) {
    if (door.what.test(text) && !door.files.test(source.path)) {
      found.push(`${source.path} reaches ${door.name} past its door`);
    }
  }
  if (PURE.some((rule) => rule.test(source.path)) && IMPURE.test(text)) {
    found.push(`${source.path} must be pure: ${IMPURE.exec(text)?.[0]}`);
  }
  if (NOT_ERASABLE.test(text)) found.push(`${source.path} has syntax that cannot be erased`);
  if (DISHONEST_NAME.test(source.path)) {
    found.push(`${source.path} has a name that says nothing`);
  }
  const lines = source.text.split("\n").length - 1;
  if (lines > 350) found.push(`${source.path} has ${lines} lines: it is two concepts`);
  return found;
}

function importViolations(source: Source, target: string): string[] {
  if (!target.startsWith(".")) {
    const builtin =
      /^(fs|path|os|http|https|http2|net|tls|crypto|child_process|url|events|stream)(\/|$)/;
    return builtin.test(target) ? [`${source.path} imports ${target} without node:`] : [];
  }
  if (!target.endsWith(".ts") && !target.endsWith(".json")) {
    return [`${source.path} imports ${target} without .ts`];
  }
  const path = join(dirname(source.path), target);
  if (!path.startsWith("src/")) {
    return path === "package.json" ? [] : [`${source.path} imports ${path}`];
  }
  const [from, to] = [floorOf(source.path), floorOf(path)];
  if (roomOf(path) > roomOf(source.path) && roomOf(source.path) >= 0) {
    return [`${source.path} imports from a later room: ${path}`];
  }
  if (folderOf(source.path) === folderOf(path) && from !== TOP_FLOOR) return [];
  if (from === TOP_FLOOR && to === TOP_FLOOR) return [];
  if (to >= from) return [`${source.path} imports up or sideways: ${path}`];
  const mysqlFile = /^src\/mysql\/(.*)$/.exec(path)?.[1];
  if (
    mysqlFile && !["agent", "backup", "plugin"].includes(folderOf(source.path)) &&
    from !== TOP_FLOOR &&
    !PURE_MYSQL.includes(mysqlFile)
  ) {
    return [`${source.path} would let the operator dial MySQL: ${path}`];
  }
  return [];
}

/** Files that import each other, in a circle, as one sentence each. Imports of types count. */
export function circles(sources: readonly Source[]): string[] {
  const targets = new Map(sources.map((source) => [
    source.path,
    imports(source).filter((to) => to.startsWith(".")).map((to) => join(dirname(source.path), to)),
  ]));
  const reaches = (from: string, to: string): boolean => {
    const seen = new Set<string>();
    const open = [...targets.get(from) ?? []];
    for (let path = open.pop(); path !== undefined; path = open.pop()) {
      if (path === to) return true;
      if (seen.has(path)) continue;
      seen.add(path);
      open.push(...targets.get(path) ?? []);
    }
    return false;
  };
  return [...targets.keys()].filter((path) => reaches(path, path))
    .map((path) =>
      `${path} imports itself by way of ${targets.get(path)?.find((to) => reaches(to, path))}`
    );
}
