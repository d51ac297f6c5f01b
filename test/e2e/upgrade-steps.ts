// Runs the commands of deploy/docs/upgrade.md on the local cluster.

import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Test } from "tap";
import { OPERATOR_VERSION } from "../../src/commands/config.ts";
import type { Database } from "./database.ts";
import { kubeconfig } from "./kubeconfig.ts";
import { cluster, kubectl, kubectlArgv, ROOT } from "./kubectl.ts";
import { scriptOf, shell } from "./manual.ts";
import { TODAY } from "./versions.ts";

export const FULL_IMAGE = `localhost/mysql-operator:${OPERATOR_VERSION}`;
const MINIMAL_IMAGE = `localhost/mysql-operator-minimal:${OPERATOR_VERSION}`;

/** Copies deploy/, and returns a function that runs a section of the manual in that copy. */
export async function newCheckout(t: Test, { namespace }: Database) {
  const cwd = mkdtempSync(join(tmpdir(), "upgrade-"));
  t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
  cpSync(join(ROOT, "deploy"), join(cwd, "deploy"), { recursive: true });
  const env = { KUBECONFIG: join(cwd, "kubeconfig") };
  const define = `kubectl() { "${kubectlArgv()[0]}" "$@"; }\n`;
  await shell(
    `${define}kubectl --kubeconfig "${kubeconfig()}" config view --flatten >kubeconfig
    kubectl config set-context --current --namespace ${namespace}`,
    { cwd, env },
  );
  return (section: string, cluster = "main"): Promise<string> => {
    const script = scriptOf(section).replaceAll("REGISTRY", "localhost")
      .replaceAll(/\bmain\b/g, cluster);
    return shell(define + script, { cwd, env });
  };
}

/** Gives this checkout's images their release tags on every node, in place of a push. */
export async function tagImages(): Promise<void> {
  const nodes = await kubectl(["get", "nodes", "-o", "jsonpath={.items[*].metadata.name}"]);
  for (const node of nodes.split(" ")) {
    const tag = ["on", node, "ctr", "-n", "k8s.io", "images", "tag", "--force"];
    await cluster([...tag, TODAY.image, FULL_IMAGE]);
    await cluster([...tag, TODAY.operatorImage ?? "", MINIMAL_IMAGE]);
  }
}
