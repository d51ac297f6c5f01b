// Starts the mysql client as root in a member's Pod, without a password in any command line.

import type { Cluster } from "../api/cluster/cluster.ts";
import { rootPasswordSecretName } from "../api/names.ts";
import { passwordFromSecret, renderOptionFile } from "../mysql/accounts/accounts.ts";
import type { Kubectl } from "./kubectl.ts";

/**
 * Two shell scripts that run in the Pod. STORE_LOGIN_SCRIPT writes the MySQL credentials to a
 * private file. PROMPT_SCRIPT opens that file, deletes it, and passes the open file descriptor to
 * the mysql client.
 */
const STORE_LOGIN_SCRIPT =
  "umask 077; file=$(mktemp /run/mysql-operator/login.XXXXXX); cat >$file; echo $file";
const PROMPT_SCRIPT =
  'exec 3<"$1"; rm "$1"; exec mysql --defaults-extra-file=/dev/fd/3 --host="$2"';

/**
 * Stores the login in a Pod, and returns the kubectl arguments that start the client once. Returns
 * undefined if no member is ONLINE.
 * @throws KubectlError
 */
export function prepareMysqlClient(
  kubectl: Kubectl,
  { metadata: { name }, spec, status }: Cluster,
  { replica, isTerminal = false }: { readonly replica: boolean; readonly isTerminal?: boolean },
): string[] | undefined {
  const pod = status?.instances?.find(({ state }) => state === "Online")?.name;
  if (pod === undefined) return undefined;
  const secret = kubectl.get<{ data: Record<string, string> }>(
    "secret",
    rootPasswordSecretName(name, spec),
  );
  const password = passwordFromSecret(
    Buffer.from(secret.data["password"] ?? "", "base64").toString(),
  );
  const execInServer = ["exec", "--stdin", pod, "--container=mysql"];
  const login = renderOptionFile({ user: "root", password });
  const file = kubectl.run([...execInServer, "--", "sh", "-c", STORE_LOGIN_SCRIPT], login).trim();
  const host = `${name}-${replica ? "replicas" : "primary"}`;
  const terminal = isTerminal ? ["--tty"] : [];
  return [...execInServer, ...terminal, "--", "sh", "-c", PROMPT_SCRIPT, "sh", file, host];
}
