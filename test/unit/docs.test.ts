// Compares the Markdown pages with each other and with the code: links, paths, error codes,
// packages, flags and metrics.

import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import t from "tap";
import { countWords } from "../../scripts/budgets.ts";
import { instanceIdentityOf } from "../../src/agent/settings.ts";
import { AgentMetrics } from "../../src/agent/publish/metrics.ts";
import { operatorFlags } from "../../src/commands/config.ts";
import { RELEASE_COMMITS } from "../releases.ts";

const ROOT = resolve(import.meta.dirname, "../..");
const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const find = (...patterns: string[]): string[] =>
  globSync(patterns, { cwd: ROOT }).filter((path) => !path.includes("node_modules/"));

const PAGES = find("*.md", "{deploy,fixtures,scripts,src,test}/**/*.md");
const SOURCES = find("src/**/*.ts").map((path) => ({ path, text: read(path) }));

/** The first capture group of every match. */
const captures = (text: string, pattern: RegExp): string[] =>
  [...text.matchAll(pattern)].map((match) => match[1] ?? "");

const withoutCodeBlocks = (page: string): string => page.replace(/^ *```[\s\S]*?^ *```/gm, "");

/** Every name in backquotes in the first column of the table under a heading. */
function firstColumn(page: string, heading: string): string[] {
  const section = page.split(/^#+ /m).find((part) => part.startsWith(`${heading}\n`)) ?? "";
  return captures(section, /^\|([^|]*)\|/gm).flatMap((cell) => captures(cell, /`([^`]+)`/g));
}

/** The anchors that GitHub generates for the headings of a page. */
function anchorsOf(page: string): string[] {
  const slugs = captures(withoutCodeBlocks(page), /^#+ (.+)$/gm).map((heading) =>
    heading.toLowerCase().replace(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-")
  );
  return slugs.map((slug, index) => {
    const repeats = slugs.slice(0, index).filter((earlier) => earlier === slug).length;
    return repeats === 0 ? slug : `${slug}-${repeats}`;
  });
}

function isBroken(page: string, link: string): boolean {
  const [file = "", anchor] = link.split("#");
  const target = file === "" ? page : join(dirname(page), file);
  if (!existsSync(join(ROOT, target))) return true;
  return anchor !== undefined && !anchorsOf(read(target)).includes(anchor);
}

t.test("every relative link leads to an existing file and heading", async (t) => {
  t.strictSame(anchorsOf("# A `b.c`'s d\n```\n# no\n```\n## E\n## E\n"), ["a-bcs-d", "e", "e-1"]);
  t.ok(isBroken("README.md", "#no-such-heading"));
  t.ok(PAGES.length > 20, `${PAGES.length} pages`);
  for (const page of PAGES) {
    const links = captures(withoutCodeBlocks(read(page)), /\]\(([^):]+)\)/g);
    t.strictSame(links.filter((link) => isBroken(page, link)), [], page);
  }
});

t.test("the count of the manual's words leaves out only the generated tables", async (t) => {
  const table = (name: string): string => `<!-- ${name} -->\n| a | b |\n<!-- /${name} -->`;
  t.equal(countWords(`# Title\n\n${table("spec")}\n\n| kept |\n\n${table("wait-reasons")}\n`), 5);
});

/** The numbers of earlier releases, and phrases for them. MySQL's release series do not count. */
function mentionsOfEarlierReleases(text: string): string[] {
  const numbers = captures(text, /(?<![\w.])(\d+\.\d+\.\d+)(?!\.?\d)/g);
  const phrase =
    /\b((?:older|earlier|previous) (?:releases?(?! series)|versions?|operators?|agents?|CRDs?))\b/gi;
  return [...numbers.filter((number) => number in RELEASE_COMMITS), ...captures(text, phrase)];
}

t.test("only two pages of the manual mention earlier releases", async (t) => {
  const sample = "Up to 0.3.0. Earlier versions, an older release series, 10.1.0.0/16 and v0.2.0";
  t.strictSame(mentionsOfEarlierReleases(sample), ["0.3.0", "Earlier versions"]);
  const allowed = ["upgrade.md", "reference/backup-format.md"]
    .map((page) => `deploy/docs/${page}`);
  for (const page of find("README.md", "deploy/docs/**/*.md")) {
    if (!allowed.includes(page)) t.strictSame(mentionsOfEarlierReleases(read(page)), [], page);
  }
});

t.test("every path that a page under src or the audit guide names exists", async (t) => {
  for (const page of [...PAGES.filter((path) => path.startsWith("src/")), "deploy/docs/audit.md"]) {
    const paths = captures(read(page), /`([\w./-]+(?:\.ts|\/))`/g);
    const exists = (path: string): boolean =>
      [dirname(page), "src", "."].some((base) => existsSync(join(ROOT, base, path)));
    t.strictSame(paths.filter((path) => !exists(path)), [], page);
  }
});

t.test("the files through which one Cluster passes have the named functions", async (t) => {
  const rows = [...read("src/README.md").matchAll(/^\| \d \| `([^`]+)` \| `([^`]+)` \|/gm)];
  t.not(rows.length, 0);
  for (const [, file = "", name = ""] of rows) {
    t.match(
      read(`src/${file}`),
      new RegExp(`(function\\*?|class|async) ${name}\\b|\\b${name}\\(`),
      `${name} in src/${file}`,
    );
  }
});

t.test("src/README.md lists every error code and no other", async (t) => {
  const declared = SOURCES.flatMap(({ text }) => captures(text, /readonly code = "(\w+)"/g));
  t.strictSame(firstColumn(read("src/README.md"), "Errors").sort(), [...new Set(declared)].sort());
});

t.test("src/README.md gives the reason for every direct package", async (t) => {
  const { dependencies } = JSON.parse(read("package.json")) as {
    dependencies: Record<string, string>;
  };
  const listed = firstColumn(read("src/README.md"), "Packages");
  t.strictSame(listed.sort(), Object.keys(dependencies).sort());
});

t.test("flags.md lists every flag of the operator and no other", async (t) => {
  const page = read("deploy/docs/reference/flags.md");
  const names = operatorFlags.map(({ name }) => `--${name}`);
  t.strictSame(firstColumn(page, "Operator flags").sort(), names.sort());
});

t.test("the manual and src/runtime/README.md list every metric and no other", async (t) => {
  const page = read("deploy/docs/reference/metrics.md");
  const pod = { podName: "main-0", podNamespace: "db", podUid: "u", clusterName: "main" };
  const identity = instanceIdentityOf({ ...pod, clusterDomain: "cluster.local", port: 3306 });
  const agents = captures(new AgentMetrics(identity).registry.render(), /^# TYPE (\w+) /gm);
  t.strictSame(firstColumn(page, "Agent metrics").sort(), agents.sort());
  // Several files register the operator's metrics, each as a literal with one of these prefixes.
  const literal =
    /"((?:mysql_operator|controller_runtime|workqueue|watch|leader_election|rest_client)_[a-z_]+)"/g;
  // src/mysql registers none, but names a replication channel with such a prefix.
  const files = SOURCES.filter(({ path }) => !path.startsWith("src/mysql/"));
  const operators = new Set(files.flatMap(({ text }) => captures(text, literal)));
  const ofRuntime = firstColumn(read("src/runtime/README.md"), "Metrics");
  const listed = [...firstColumn(page, "Operator metrics"), ...ofRuntime];
  t.strictSame(listed.sort(), [...operators].sort());
});
