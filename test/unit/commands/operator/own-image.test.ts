// The minimal image refuses to be the agents' image.

import t from "tap";
import { silentLogger } from "../../../../src/base/log.ts";
import { parseCommandLine } from "../../../../src/commands/config.ts";
import { ApiError } from "../../../../src/kube/api-error.ts";
import type { KubeClient } from "../../../../src/kube/client.ts";
import { refuseOwnImage } from "../../../../src/commands/operator/own-image.ts";
import { FakeClock } from "../../base/fake-clock.ts";

const POD = { name: "operator-0", namespace: "operator" };
const IN_POD = { POD_NAME: POD.name, POD_NAMESPACE: POD.namespace };
const podWith = (image: string) => ({ spec: { containers: [{ name: "operator", image }] } });
const FORBIDDEN = new ApiError("get Pod", 403, { status: { reason: "Forbidden" } });

const rows: [string, (object | undefined)[], boolean][] = [
  ["its own image", [podWith("agents:1")], true],
  ["another image", [podWith("minimal:1")], false],
  ["its own image, once the API server answers", [new Error("down"), podWith("agents:1")], true],
  ["a Pod that it may not read", [FORBIDDEN], false],
  ["a Pod that does not exist", [undefined], false],
];

for (const [name, answers, isRefused] of rows) {
  t.test(`refuseOwnImage(): ${name}`, async (t) => {
    const left = [...answers];
    const get = async () => {
      const answer = left.shift();
      if (answer instanceof Error) throw answer;
      return answer;
    };
    const client = { of: () => ({ get }) } as unknown as KubeClient;
    const clock = Object.assign(new FakeClock(), { sleep: async () => {} });
    const deps = { client, clock, log: silentLogger };
    const checked = refuseOwnImage(POD, "agents:1", deps, new AbortController().signal);
    if (isRefused) await t.rejects(checked, /agents:1 is the operator's minimal image.*: set --/);
    else await t.resolves(checked);
    t.strictSame(left, []);
  });
}

t.test("only the minimal image needs the agents' image, and checks it", async (t) => {
  const parse = (env: Record<string, string>) =>
    parseCommandLine({ args: ["operator"], env: { ...IN_POD, ...env }, readFile: () => undefined });
  const minimal = { OPERATOR_ONLY: "true" };
  t.throws(() => parse({ ...minimal, OPERATOR_IMAGE: "" }), /agents' image is not set/);
  t.match(parse({ ...minimal, OPERATOR_IMAGE: "full" }), { config: { ownPod: POD } });
  t.notMatch(parse({ OPERATOR_IMAGE: "full" }), { config: { ownPod: POD } });
});
