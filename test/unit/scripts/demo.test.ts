import { spawnSync } from "node:child_process";
import { chmodSync, existsSync } from "node:fs";
import { resolve } from "node:path";
import process from "node:process";
import t from "tap";

const SCRIPT = resolve(import.meta.dirname, "../../../scripts/demo.sh");

t.test("the demo does not use the cluster that KUBECONFIG names", async (t) => {
  // For a user other than root, the local Kubernetes does not start either.
  const bin = t.testdir({ id: "#!/bin/sh\necho 1000\n", kubectl: '#!/bin/sh\n: >"$0.called"\n' });
  for (const program of ["id", "kubectl"]) chmodSync(`${bin}/${program}`, 0o755);
  const env = { HOME: bin, PATH: `${bin}:${process.env["PATH"]}`, KUBECONFIG: `${bin}/config` };
  const { status, stderr } = spawnSync("bash", [SCRIPT], { env, encoding: "utf8" });
  t.equal(status, 1);
  t.match(stderr, "the local Kubernetes needs root on Debian");
  t.notOk(existsSync(`${bin}/kubectl.called`));
});
