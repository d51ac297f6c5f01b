// Runs `demo.sh kind` with the tutorial, and `kind.sh test`, on real Docker and kind. The node image
// and the base images are those of fixtures/images.

import { leavesNothing, startDockerHost, type } from "./docker-host.ts";
import t from "tap";
import { scriptOf } from "../manual.ts";
import { followTutorial } from "./tutorial-steps.ts";

const LIMIT = { timeout: 2_400_000 };
t.setTimeout(2 * LIMIT.timeout);
await startDockerHost(t);

await t.test(
  "the tutorial on demo.sh kind, which deletes only its own cluster",
  LIMIT,
  async (t) => {
    const demo = scriptOf("deploy/docs/tutorial.md#1-start-the-demo").replace(
      "demo.sh",
      "demo.sh kind",
    );
    await type(demo, {
      until: "running; Ctrl-C",
      interruptedCode: 130,
      meanwhile: async (output) => {
        t.equal(output.match(/\| ONLINE /g)?.length, 3);
        await t.rejects(
          type("scripts/demo.sh kind"),
          /exited with 1: .*exists already.*kind\.sh down/,
        );
        await followTutorial(t, output, type);
      },
    });
    t.match(await type("kind get clusters"), /^No kind clusters/, "Ctrl-C deletes the cluster");
  },
);

await t.test("kind.sh test runs one Cluster's life through E2E_KUBECONFIG", LIMIT, async (t) => {
  const output = await type("env -u E2E scripts/kind.sh test", { limitMs: 1_800_000 });
  t.match(output, /^ok - node test\/e2e\/life\.test\.ts/m);
});

await t.test("nothing is left", leavesNothing);
