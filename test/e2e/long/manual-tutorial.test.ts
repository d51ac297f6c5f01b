// deploy/docs/tutorial.md on the demo without kind. kind-scripts.test.ts follows it on kind.

import { existsSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import t from "tap";
import { readPaths } from "../../../fixtures/kubernetes/paths.ts";
import { scriptOf, shell } from "../manual.ts";
import { followTutorial } from "./tutorial-steps.ts";

process.env["PREFIX"] = "tutor";
const LIMIT = { timeout: 3_000_000 };
t.setTimeout(LIMIT.timeout);

t.test("the tutorial", LIMIT, async (t) => {
  const demo = scriptOf("deploy/docs/tutorial.md#1-start-the-demo");
  const output = await shell(`unset KUBECONFIG; ${demo}`, {
    until: "running; Ctrl-C",
    interruptedCode: 130,
    meanwhile: (output) => followTutorial(t, output, shell),
  });
  t.match(output, "nothing is left running");
  t.notOk(existsSync(join(readPaths().cache, "demo-tutor")), "the kubeconfig is removed");
});
