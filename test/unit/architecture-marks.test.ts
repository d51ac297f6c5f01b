// Checks the marks on fallbacks for older releases. See "Rules" in src/README.md.

import { globSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import t from "tap";
import { RELEASE_COMMITS } from "../releases.ts";

const ROOT = resolve(import.meta.dirname, "../..");

/** A block comment, adjacent lines of `//`, or a comment at the end of a line. */
const COMMENT = /^ *\/\*[^]*?\*\/|(?:^ *\/\/.*\n)+| \/\/ .*/gm;
const MARK = /(?:Stored data|Running Pods|Callers) up to (\S*)/g;
/** Only stored data is supported from an earlier release than this one. */
const OLDEST_SUPPORTED = "0.6.0";
/** A "release series" is MySQL's. */
const OLDER_RELEASE = /\b(?:older|earlier) (?:release|operator|agent|plugin)s?\b(?! series)/i;

function findMarkProblems(source: string): string[] {
  return (source.match(COMMENT) ?? []).flatMap((comment) => {
    const text = comment.replace(/\s*\n\s*(?:\/\/|\*(?!\/))?\s*/g, " ").trim();
    const marks = [...text.matchAll(MARK)];
    if (marks.length === 0) return OLDER_RELEASE.test(text) ? [`no mark: ${text}`] : [];
    return marks.flatMap(([mark, release]) => {
      if (!Object.keys(RELEASE_COMMITS).some((known) => release === `${known}:`)) {
        return [`not a release and a colon: ${mark}`];
      }
      const isTooOld = OLDEST_SUPPORTED.localeCompare(release ?? "", "en", { numeric: true }) > 0;
      if (isTooOld && !mark.startsWith("Stored data")) return [`no longer supported: ${mark}`];
      return comment.includes(mark) ? [] : [`split over two lines: ${mark}`];
    });
  });
}

t.test("a missing, unknown, outdated or split mark is found", async (t) => {
  const rows: [string, RegExp][] = [
    ["// Older agents omit this.\n", /^no mark/],
    ["/**\n * Written by an earlier\n * operator release.\n */\n", /^no mark/],
    ["a(); // for an older release\n", /^no mark/],
    ["// Callers up to 0.6.0: they pass it.\na();\n// Older agents omit this.\n", /^no mark/],
    ["/** Stored data up to 0.3: absent. */\n", /^not a release/],
    ["// Running Pods up to 9.9.9: absent.\n", /^not a release/],
    ["// Running Pods up to 0.5.0: absent.\n", /^no longer supported/],
    ["// Callers up to 0.4.0: they pass it.\n", /^no longer supported/],
    ["// Running Pods up\n// to 0.6.0: absent.\n", /^split/],
  ];
  for (const [source, problem] of rows) t.match(findMarkProblems(source), [problem], source);
});

t.test("marked comments, MySQL's releases and messages pass", async (t) => {
  const sources = [
    "// Stored data up to 0.1.0: absent.\n",
    "// Running Pods up to 0.6.0: absent.\n// Such an older agent is not awaited.\n",
    "// MySQL cannot go back to an older release series.\n",
    'const message = "an older operator created this Pod";\n',
  ];
  for (const source of sources) t.same(findMarkProblems(source), [], source);
});

t.test("each comment on an older release has a mark that names a release", async (t) => {
  const paths = globSync("src/**/*.ts", { cwd: ROOT });
  t.ok(paths.length > 0);
  const problems = paths.flatMap((path) =>
    findMarkProblems(readFileSync(resolve(ROOT, path), "utf8")).map((one) => `${path}: ${one}`)
  );
  t.same(problems, []);
});
