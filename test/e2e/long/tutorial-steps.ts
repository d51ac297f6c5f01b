// Follows deploy/docs/tutorial.md on a running demo, and compares each step's output with the page.

import type { Test } from "tap";
import { manualBlocks, scriptOf } from "../manual.ts";
import { waitFor } from "../wait.ts";

/** Hides what differs between two runs: times, GTIDs, generated names and column widths. */
function withoutVariables(text: string): string {
  return text
    .replace(/[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}:\d+/g, "GTID")
    .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "TIME")
    .replace(/\bmain-[a-z\d]*\d[\w-]*/g, "main-0")
    .replace(/^wrote\t(?!1\t|100\t)\d+/gm, "wrote\tROW")
    .replace(/[ \t]+/g, " ");
}

/** The lines that the page shows for a section and that the output lacks. "…" stands for any text. */
function missingLines(section: string, output: string): string[] {
  const shown = manualBlocks()
    .filter((block) => block.section === section && block.language === "text")
    .flatMap(({ text }) => text.split("\n"));
  if (shown.length === 0) throw new Error(`${section} shows no output`);
  const printed = withoutVariables(output);
  return shown.filter((line) =>
    !withoutVariables(line).split("…").every((part) => printed.includes(part.trim()))
  );
}

/** `type` runs a script in the checkout, and `demoOutput` is what the demo has printed. */
export async function followTutorial(
  t: Test,
  demoOutput: string,
  type: (script: string) => Promise<string>,
): Promise<void> {
  t.strictSame(missingLines("deploy/docs/tutorial.md#1-start-the-demo", demoOutput), []);
  const source = /^ +(source .*)$/m.exec(demoOutput)?.[1] ?? "false";
  const inTerminal = (script: string) => type(`${source}\n${script}`);
  const follow = async (section: string, adapt = (script: string) => script) => {
    const output = await inTerminal(adapt(scriptOf(section)));
    const missing = missingLines(section, output);
    t.strictSame(missing, [], missing.length === 0 ? section : `${section} printed:\n${output}`);
  };
  const query = async (sql: string) =>
    (await inTerminal(`kubectl mysql connect main visits -e '${sql}' -- -N`)).trim();

  await follow(
    "deploy/docs/tutorial.md#2-look-at-the-cluster",
    (script) => script.replace(/^source .*/, source),
  );
  await follow("deploy/docs/tutorial.md#3-connect-an-application");
  await follow("deploy/docs/tutorial.md#4-kill-the-primary");
  await follow("deploy/docs/tutorial.md#5-take-a-backup");
  await follow("deploy/docs/tutorial.md#6-make-a-mistake");
  const lastBefore = Number(await query("SELECT MAX(id) FROM visits"));

  let gtids = "";
  await waitFor("the mistake in the archive", 120_000, async () => {
    const list = await inTerminal(scriptOf("deploy/docs/tutorial.md#7-find-the-mistake"));
    gtids = /(\S+) +visits\.visits +DELETE/.exec(list)?.[1] ?? "";
    return gtids !== "" || list;
  });
  await follow("deploy/docs/tutorial.md#7-find-the-mistake");
  await follow(
    "deploy/docs/tutorial.md#8-undo-it",
    (script) => script.replace("GTIDS", `${gtids} --yes`),
  );
  await follow("deploy/docs/tutorial.md#9-check-the-result");

  const written = (await inTerminal("kubectl logs visits")).match(/^wrote\t\d+/gm) ?? [];
  const kept = await query(`SELECT COUNT(*) FROM visits WHERE id <= ${written.length}`);
  t.ok(written.length > lastBefore, "the application wrote during the undo");
  t.equal(Number(kept), written.length, "every acknowledged row is there");
}
