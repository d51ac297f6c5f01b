// Starts the mysql client as root in a member's Pod, without a password in any command line.

import { MEMBERS_CA_FILE, POD_PATHS } from "../api/agent/pod-paths.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { mountedRootSecretOf } from "../api/cluster/root-secret.ts";
import type { Pod } from "../api/kinds.ts";
import { rootPasswordSecretName } from "../api/names.ts";
import { passwordFromSecret } from "../base/secret.ts";
import { renderOptionFile } from "../mysql/accounts/accounts.ts";
import { createOptionalReader, type Kubectl, KubectlError } from "./kubectl.ts";

/**
 * Two shell scripts that run in the Pod. STORE_LOGIN_SCRIPT writes the MySQL credentials to a
 * private file. PROMPT_SCRIPT opens that file, deletes it, and passes the open file descriptor to
 * the mysql client.
 */
const STORE_LOGIN_SCRIPT =
  "umask 077; file=$(mktemp /run/mysql-operator/login.XXXXXX); cat >$file; echo $file";
const PROMPT_SCRIPT =
  'exec 3<"$1"; rm "$1"; shift; exec mysql --defaults-extra-file=/dev/fd/3 "$@"';

const MEMBERS_CA_PATH = `${POD_PATHS.run}/${MEMBERS_CA_FILE}`;

type ClientOptions = {
  readonly member?: string | undefined;
  readonly replica?: boolean;
  readonly isTerminal?: boolean;
};

/** The name of an ONLINE member's Pod, in which a client program can run. */
export function findOnlinePod({ status }: Cluster): string | undefined {
  return status?.instances?.find(({ state }) => state === "Online")?.name;
}

/**
 * Checks the value of --member. The member may be outside the group, because a fence lets root in.
 * @throws KubectlError
 */
export function requireMember({ metadata, status }: Cluster, member: string): string {
  const names = (status?.instances ?? []).map(({ name }) => name);
  if (names.includes(member)) return member;
  throw new KubectlError(
    `${metadata.name} has no member "${member}"; its members are: ${
      names.join(", ") || "none yet"
    }`,
  );
}

/** The password that is in force, also while a new Secret is rolled out. @throws KubectlError */
export function readRootPassword(kubectl: Kubectl, { metadata, spec, status }: Cluster): string {
  const [primary] = status?.primary?.split(",") ?? [];
  const pod = primary === undefined
    ? undefined
    : createOptionalReader().optional("Pod", () => kubectl.get<Pod>("pod", primary));
  const secret = kubectl.get<{ data: Record<string, string> }>(
    "secret",
    mountedRootSecretOf(pod) ?? rootPasswordSecretName(metadata.name, spec),
  );
  return passwordFromSecret(
    Buffer.from(secret.data["password"] ?? "", "base64").toString(),
  );
}

/** The CAs with which a Pod's agent verifies the other members, if it does. @throws KubectlError */
export function readMembersCa(kubectl: Kubectl, pod: string): string | undefined {
  const script = ["sh", "-c", '[ ! -e "$1" ] || cat "$1"', "sh", MEMBERS_CA_PATH];
  return kubectl.run(["exec", pod, "--container=mysql", "--", ...script]) || undefined;
}

/**
 * Stores the login in a Pod, and returns the kubectl arguments that start the client once. Returns
 * undefined if no member is named or ONLINE.
 * @throws KubectlError
 */
export function prepareMysqlClient(
  kubectl: Kubectl,
  cluster: Cluster,
  { isTerminal = false, member, replica = false }: ClientOptions,
): string[] | undefined {
  if (replica && member !== undefined) throw new KubectlError("use either --replica or --member");
  const pod = member === undefined ? findOnlinePod(cluster) : requireMember(cluster, member);
  if (pod === undefined) return undefined;
  const { metadata: { name }, spec, status } = cluster;
  if (
    replica && !spec?.multiPrimary && !status?.instances?.some(({ role }) => role === "secondary")
  ) {
    throw new KubectlError(
      `no secondary of ${name} is ONLINE; omit --replica, or use --member POD`,
    );
  }
  const execInServer = ["exec", "--stdin", pod, "--container=mysql"];
  // A named member's client runs in that member's own Pod.
  const caFile = member === undefined && readMembersCa(kubectl, pod) ? MEMBERS_CA_PATH : undefined;
  const password = readRootPassword(kubectl, cluster);
  const login = renderOptionFile({ user: "root", password, caFile });
  const file = kubectl.run([...execInServer, "--", "sh", "-c", STORE_LOGIN_SCRIPT], login).trim();
  // The Pod's /etc/hosts has its own name and that of the primary Service, so they need no DNS.
  const host = member ?? `${name}-${replica ? "replicas" : "primary"}`;
  const terminal = isTerminal ? ["--tty"] : [];
  // The Pod has no locale, so the client would take UTF-8 input for latin1 and encode it twice.
  const connection = [`--host=${host}`, "--default-character-set=utf8mb4"];
  const script = ["sh", "-c", PROMPT_SCRIPT, "sh", file, ...connection];
  return [...execInServer, ...terminal, "--", ...script];
}
