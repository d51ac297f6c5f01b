// The terminal of a reader of the manual: kubectl, the plugin, and a kubeconfig of its own.

import { copyFileSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import type { Test } from "tap";
import { kubectlArgv, ROOT } from "../kubectl.ts";
import { shell } from "../manual.ts";

/** Returns a function that runs a script in a temporary folder, with `namespace` as the default. */
export async function openTerminal(
  t: Test,
  namespace: string,
): Promise<(script: string) => Promise<string>> {
  const cwd = t.testdir();
  const [program = "", , kubeconfig = ""] = kubectlArgv();
  const PATH = [cwd, dirname(process.execPath), process.env["PATH"]].join(":");
  const env = { PATH, KUBECONFIG: join(cwd, "config") };
  symlinkSync(program, join(cwd, "kubectl"));
  symlinkSync(join(ROOT, "src/package-main.js"), join(cwd, "kubectl-mysql"));
  copyFileSync(kubeconfig, env.KUBECONFIG);
  const type = (script: string): Promise<string> => shell(script, { cwd, env });
  await type(`kubectl config set-context --current --namespace=${namespace}`);
  return type;
}
