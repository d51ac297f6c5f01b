// The architecture of src/README.md as rules over source files.

import { dirname, join } from "node:path";

/** The layer of each folder of src. Files directly in src are in the top layer. */
const LAYERS: Readonly<Record<string, number>> = {
  base: 0,
  kube: 1,
  mysql: 1,
  objectstore: 1,
  pki: 1,
  api: 2,
  runtime: 2,
  access: 2,
  archive: 3,
  controllers: 4,
  agent: 4,
  backup: 4,
  plugin: 4,
  verify: 4,
  migration: 5,
  commands: 6,
};
const TOP_LAYER = 6;

/**
 * Folders with an inner order, lowest first: a part imports only itself and the parts before it.
 * "" stands for the files directly in the folder, unless they are listed by name.
 */
const INNER_LAYERS: Readonly<Record<string, readonly string[]>> = {
  "src/agent/": [
    "",
    "init",
    "decide",
    "standby/decide",
    "observe",
    "publish",
    "act",
    "tasks",
    "standby",
    "task-list.ts",
    "loop.ts",
  ],
  "src/controllers/cluster/": ["model", "render", "operations", "status", "observe", ""],
};

const MAX_LINES_PER_FILE = 350;

/** The operator never connects to MySQL, so it may import only these files of src/mysql. */
const PURE_MYSQL = [
  "config/durability.ts",
  "config/foreign-keys.ts",
  "config/my-cnf.ts",
  "config/sizing.ts",
  "error-text.ts",
  "replication/gtid.ts",
  "shell/group-view.ts",
  "replication/view-id.ts",
];

/** APIs that only the listed files may use. */
const RESTRICTED: readonly { what: RegExp; name: string; files: RegExp }[] = [
  {
    name: "undici",
    what: /"(undici|node:http2)["/]/,
    files:
      /^src\/(access\/proxy|kube\/(transport|dispatcher)|objectstore\/s3(-exchange|-keys)?)\.ts$/,
  },
  { name: "require(), which hides an import", what: /\bcreateRequire\b/, files: /^$/ },
  {
    name: "a computed path, which hides an import",
    what: /\bimport\((?!\s*"[^"]+"\s*[,)])/,
    files: /^$/,
  },
  { name: "mysql2", what: /from "mysql2/, files: /^src\/mysql\/session\.ts$/ },
  {
    name: "child_process",
    what: /from "node:child_process"/,
    files: /^src\/(mysql\/exec|plugin\/kubectl)\.ts$/,
  },
  {
    name: "the HTTP server",
    what: /from "node:https?"/,
    files: /^src\/runtime\/health-server\.ts$/,
  },
  {
    name: "environment and arguments",
    what: /\bprocess\.(env|argv)\b/,
    files: /^src\/(main|commands\/(config|kubectl-mysql))\.ts$/,
  },
  {
    name: "the clock, timers or Math.random",
    what:
      /\b(Date\.now|Temporal\.Now|new Date\(\)|setTimeout|setInterval|setImmediate|Math\.random|performance\.now)\b/,
    files: /^src\/base\/clock\.ts$/,
  },
  {
    name: "a private interface of Node.js or of a package",
    what: /(\.|\[["'])_\w|\b_\w+\??:|\bprocess\.binding\b|\bgetOwnPropertySymbols\b/,
    files: /^$/,
  },
  {
    // Its documented binary log stream drops the rows of an event.
    name: "mysql2's undocumented interface for commands",
    what: /\baddCommand\b/,
    files: /^src\/mysql\/session\.ts$/,
  },
  { name: "the console", what: /\bconsole\.\w+\(/, files: /^$/ },
];

/**
 * Folders of pure code, which has no I/O and no asynchronous functions. A file elsewhere is held to
 * the same rule if its header comment says "Pure".
 */
const PURE_FOLDERS =
  /^src\/(api|agent\/(decide|standby\/decide)|controllers\/cluster\/(model|operations|status|render))\//;
const IMPURE = /\basync\b|\bawait\b|from "node:(fs|net|http|https|http2|child_process)/;
/** Hashing is deterministic, so only the random part of node:crypto is impure. */
const RANDOM = /\b(random(Bytes|Fill\w*|Int|UUID)|getRandomValues|generateKey\w*)\b/;

const VAGUE_NAME = /(^|\/)(utils?|helpers?|common|misc|shared|lib|types)(\.ts)?(\/|$)/;
const NOT_ERASABLE = /^\s*(export\s+)?(const\s+)?enum\s|^\s*(export\s+)?namespace\s/m;

export type Source = { path: string; text: string };

/** The targets of static and dynamic imports. */
export function imports(source: Source): string[] {
  const pattern =
    /^\s*(?:import|export)\b[^;]*?from "([^"]+)"|^import "([^"]+)"|\bimport\(\s*"([^"]+)"/gms;
  return [...code(source).matchAll(pattern)].map((match) => match[1] ?? match[2] ?? match[3] ?? "");
}

/** The source without its comments. */
function code(source: Source): string {
  return source.text.replace(/(^|\s)(?:\/\*[\s\S]*?\*\/|\/\/.*$)/gm, "$1");
}

function mustBePure({ path, text }: Source): boolean {
  const header = /^(\/\/.*\n)*/.exec(text)?.[0] ?? "";
  return PURE_FOLDERS.test(path) || /\bPure\b/.test(header);
}

function folderOf(path: string): string {
  return path.split("/")[1]?.replace(/\.ts$/, "") ?? "";
}

function layerOf(path: string): number {
  return path.split("/").length === 2 ? TOP_LAYER : LAYERS[folderOf(path)] ?? Number.NaN;
}

/** The position of a file in the inner order of `folder`; -1 if its subfolder is not listed. */
function innerLayerOf(path: string, folder: string): number {
  const order = INNER_LAYERS[folder] ?? [];
  const [part = "", ...below] = path.slice(folder.length).split("/");
  if (order.includes(`${part}/${below[0]}`)) return order.indexOf(`${part}/${below[0]}`);
  return order.indexOf(below.length > 0 || order.includes(part) ? part : "");
}

const orderedFolderOf = (path: string): string | undefined =>
  Object.keys(INNER_LAYERS).find((folder) => path.startsWith(folder));

/** One message for each rule that a file of src breaks. */
export function violations(source: Source): string[] {
  const { path } = source;
  const found = fileViolations(source);
  const ordered = orderedFolderOf(path);
  if (Number.isNaN(layerOf(path)) || ordered && innerLayerOf(path, ordered) < 0) {
    found.push(`${path} is in no layer`);
  }
  for (const target of imports(source)) found.push(...importViolations(source, target));
  const text = code(source);
  for (const { files, name, what } of RESTRICTED) {
    if (what.test(text) && !files.test(path)) found.push(`${path} may not use ${name}`);
  }
  const impurity = mustBePure(source) && (IMPURE.exec(text) ?? RANDOM.exec(text));
  if (impurity) found.push(`${path} must be pure: ${impurity[0]}`);
  return found;
}

/** The rules that also apply to fixtures, scripts and tests. */
export function fileViolations(source: Source): string[] {
  const { path, text } = source;
  const found: string[] = [];
  if (NOT_ERASABLE.test(code(source))) found.push(`${path} has syntax that cannot be erased`);
  if (VAGUE_NAME.test(path)) found.push(`${path} has a name that says nothing`);
  const lines = text.split("\n").length - 1;
  if (lines > MAX_LINES_PER_FILE && !path.startsWith("test/")) {
    found.push(`${path} has ${lines} lines; the limit is ${MAX_LINES_PER_FILE}`);
  }
  return found;
}

/** Subpaths that a package documents as entry points. */
const PUBLIC_SUBPATHS = ["mysql2/promise"];

function importViolations(source: Source, target: string): string[] {
  if (!target.startsWith(".")) {
    const builtin =
      /^(fs|path|os|http|https|http2|net|tls|crypto|child_process|url|events|stream)(\/|$)/;
    if (builtin.test(target)) return [`${source.path} imports ${target} without node:`];
    const isSubpath = !target.startsWith("node:") && /^(@[^/]+\/)?[^@/][^/]*\//.test(target);
    // This package has only type declarations, one file for each API group.
    const isPublic = PUBLIC_SUBPATHS.includes(target) || target.startsWith("kubernetes-types/");
    return isSubpath && !isPublic ? [`${source.path} imports the internal path ${target}`] : [];
  }
  if (!target.endsWith(".ts") && !target.endsWith(".json")) {
    return [`${source.path} imports ${target} without .ts`];
  }
  const path = join(dirname(source.path), target);
  if (!path.startsWith("src/")) {
    return path === "package.json" ? [] : [`${source.path} imports ${path}`];
  }
  const from = layerOf(source.path);
  const to = layerOf(path);
  const ordered = orderedFolderOf(source.path);
  if (
    ordered && path.startsWith(ordered) &&
    innerLayerOf(path, ordered) > innerLayerOf(source.path, ordered)
  ) {
    return [`${source.path} imports from a higher layer of ${ordered}: ${path}`];
  }
  if (folderOf(source.path) === folderOf(path) && from !== TOP_LAYER) return [];
  if (from === TOP_LAYER && to === TOP_LAYER) return [];
  if (to >= from) return [`${source.path} imports up or sideways: ${path}`];
  const mysqlFile = /^src\/mysql\/(.*)$/.exec(path)?.[1];
  if (
    mysqlFile &&
    !["agent", "backup", "migration", "plugin", "verify"].includes(folderOf(source.path)) &&
    from !== TOP_LAYER &&
    !PURE_MYSQL.includes(mysqlFile)
  ) {
    return [`${source.path} would let the operator connect to MySQL: ${path}`];
  }
  return [];
}

/** The project's files that each source imports. */
export function importGraph(sources: readonly Source[]): Map<string, string[]> {
  return new Map(sources.map((source) => [
    source.path,
    imports(source).filter((to) => to.startsWith(".")).map((to) => join(dirname(source.path), to)),
  ]));
}

/** One message for each file in an import cycle. Type imports count too. */
export function importCycles(sources: readonly Source[]): string[] {
  const targets = importGraph(sources);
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
