// Finds the API server's address and credentials in a kubeconfig or the Pod's service account.

import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { codeOf } from "../base/errors.ts";
import { readUtf8File } from "../base/text.ts";
import { type ApiServerAccessSettings, parseKubeconfig } from "./kubeconfig.ts";

const SERVICE_ACCOUNT_DIR = "/var/run/secrets/kubernetes.io/serviceaccount";

export type KubeconfigLookupOptions = {
  kubeconfig?: string | undefined;
  env: Readonly<Record<string, string | undefined>>;
  serviceAccountDir?: string;
};

/**
 * Returns the API server's address and credentials from the first source that is set: the
 * `kubeconfig` option (the file must exist), $KUBECONFIG, the Pod's service account, or the file
 * ~/.kube/config.
 */
export async function findApiServerAccess(
  options: KubeconfigLookupOptions,
): Promise<ApiServerAccessSettings> {
  const { env, kubeconfig } = options;
  if (kubeconfig) return await fromKubeconfigs([kubeconfig]);
  if (env.KUBECONFIG) {
    const paths = env.KUBECONFIG.split(delimiter).filter(Boolean);
    return await fromKubeconfigs(paths, { mustExist: false });
  }
  if (env.KUBERNETES_SERVICE_HOST) return await inCluster(env, options.serviceAccountDir);
  return await fromKubeconfigs([join(homedir(), ".kube", "config")]);
}

async function fromKubeconfigs(
  paths: string[],
  { mustExist = true } = {},
): Promise<ApiServerAccessSettings> {
  const files = [];
  for (const path of new Set(paths)) {
    try {
      files.push({ path, directory: dirname(path), text: await readUtf8File(path) });
    } catch (cause) {
      const missing = codeOf(cause) === "ENOENT";
      if (!missing || mustExist) throw new Error(`cannot read kubeconfig ${path}`, { cause });
    }
  }
  if (files.length === 0) {
    throw new Error(`none of the files in $KUBECONFIG exists: ${paths.join(", ")}`);
  }
  return parseKubeconfig(files);
}

async function inCluster(
  env: KubeconfigLookupOptions["env"],
  dir = SERVICE_ACCOUNT_DIR,
): Promise<ApiServerAccessSettings> {
  const host = env.KUBERNETES_SERVICE_HOST ?? "";
  const authority = host.includes(":") ? `[${host}]` : host; // an IPv6 address needs brackets
  const file = await readFile(join(dir, "namespace"), "utf8").catch(() => ""); // the file is optional
  return {
    server: `https://${authority}:${env.KUBERNETES_SERVICE_PORT ?? "443"}`,
    namespace: env.POD_NAMESPACE || file.trim() || "default",
    ca: { file: join(dir, "ca.crt") },
    token: { file: join(dir, "token") },
    insecure: false,
  };
}
