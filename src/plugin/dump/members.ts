// Opens SQL sessions to a Cluster's members. Each goes through `kubectl exec`, so it needs no more
// permissions than `kubectl mysql connect`, and TLS reaches from the plugin to mysqld.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { podName, primaryServiceName } from "../../api/names.ts";
import { systemClock } from "../../base/clock.ts";
import { Secret } from "../../base/secret.ts";
import { DumpError } from "../../mysql/dump/error.ts";
import { type OpenSession, STATEMENT_TIMEOUT_MS } from "../../mysql/dump/session.ts";
import { openSession, type Session } from "../../mysql/session.ts";
import type { Kubectl } from "../kubectl.ts";
import { findOnlinePod, readMembersCa, readRootPassword, requireMember } from "../mysql-client.ts";

export type Members = {
  /** Every member that the Cluster should have. */
  readonly all: readonly {
    readonly name: string;
    readonly isOnline: boolean;
    readonly open: OpenSession;
  }[];
  /** Connects to the member that was the primary at the first call. */
  readonly openPrimary: OpenSession;
  readonly isPrimary: (name: string) => boolean;
};

/** The API server applies this default to a Cluster that has a spec. */
const DEFAULT_MEMBERS = 3;
const PORT = 3306;
/** Copies bytes in both directions, and ends as soon as either side closes. */
const TUNNEL_SCRIPT = `exec 3<>"/dev/tcp/$1/${PORT}" 4<&0 || exit; ` +
  "cat <&3 & cat <&4 >&3 & wait -n; kill $(jobs -p) 2>/dev/null; wait";

/** @throws DumpError, KubectlError */
export function connectThroughKubectl(kubectl: Kubectl, cluster: Cluster): Members {
  const { metadata: { name }, spec, status } = cluster;
  const onlinePod = findOnlinePod(cluster);
  if (onlinePod === undefined) {
    throw new DumpError(`no member of ${name} is ONLINE; run kubectl mysql status ${name}`);
  }
  const open = prepareSessions(kubectl, cluster);
  let primary: string | undefined;
  return {
    all: Array.from({ length: spec?.members ?? DEFAULT_MEMBERS }, (_, ordinal) => {
      const pod = podName(name, ordinal);
      const instance = status?.instances?.find((candidate) => candidate.name === pod);
      return { name: pod, isOnline: instance?.state === "Online", open: () => open(pod) };
    }),
    isPrimary: (pod) => pod === primary,
    async openPrimary() {
      if (primary !== undefined) return await open(primary);
      const session = await open(onlinePod, primaryServiceName(name));
      const [row] = await session.query("SELECT SUBSTRING_INDEX(@@report_host, '.', 1) pod");
      primary = String(row?.pod);
      return session;
    },
  };
}

/** Connects to one member, even if it is outside the group. @throws KubectlError */
export function connectToMember(kubectl: Kubectl, cluster: Cluster, member: string): OpenSession {
  const pod = requireMember(cluster, member);
  const open = prepareSessions(kubectl, cluster);
  return () => open(pod);
}

function prepareSessions(
  kubectl: Kubectl,
  cluster: Cluster,
): (pod: string, host?: string) => Promise<Session> {
  const login = { user: "root", password: new Secret(readRootPassword(kubectl, cluster)) };
  return (pod, host = pod) =>
    openSession({
      server: { host, port: PORT },
      // Only a connection to a Service leaves the Pod.
      login: { ...login, ca: host === pod ? undefined : readMembersCa(kubectl, pod) },
      clock: systemClock,
      connectTimeoutMs: 60_000,
      queryTimeoutMs: STATEMENT_TIMEOUT_MS,
      isBinary: true,
      hidesValues: false,
      tunnel: () =>
        kubectl.openStream([
          "exec",
          "--stdin",
          pod,
          "--container=mysql",
          "--",
          "bash",
          "-c",
          TUNNEL_SCRIPT,
          "bash",
          host,
        ]),
    });
}
