// The agent's identity and its startup settings. The settings come from the file cluster.json in
// the operator's ConfigMap. Values that can change while the agent runs are read from the Cluster
// resource instead (see observe/cluster.ts).
//
// Only this file builds the members' host names. A test can therefore run members on other
// addresses by replacing `endpointOf`.

import { z } from "zod";
import { instanceHost, MAX_MEMBERS, ordinalOf, podName, primaryServiceName } from "../api/names.ts";
import { storageProviderSchema } from "../api/backup/storage-provider.ts";
import { type Endpoint, formatEndpoint } from "../mysql/shell/request.ts";

export const mysqldVariablesSchema = z.record(z.string(), z.union([z.string(), z.number()]));

const settingsSchema = z.object({
  clusterUid: z.string().default(""),
  serverVersion: z.string().default(""),
  baseServerId: z.number().int().default(1000),
  multiPrimary: z.boolean().default(false),
  /** Settings that go into the server's option file. */
  groupReplication: z.object({
    unreachableMajorityTimeoutSeconds: z.number().int().default(10),
  }).prefault({}),
  mysqld: mysqldVariablesSchema.default({}),
  /** True if innodb_native_foreign_keys is ON unless the user sets it. */
  nativeForeignKeys: z.boolean().optional(),
  /** True if require_secure_transport is ON unless the user sets it. */
  requiresTls: z.boolean().optional(),
  /** True if event_scheduler is OFF unless the user sets it. */
  holdsEvents: z.boolean().optional(),
  /** The name of the volume claim template; null if the data is in an emptyDir. */
  dataClaim: z.string().nullable().default(null),
  /**
   * The name of the Service that routes clients to the primary. The agents update its selector when
   * the primary changes. Null in multi-primary mode, where the Service selects Pods by their role
   * label.
   */
  primaryService: z.string().nullable().default(null),
  leaseName: z.string(),
  tls: z.boolean().default(false),
  archive: z.object({
    storageProvider: storageProviderSchema,
    intervalSeconds: z.number(),
  }).optional(),
});

/** The contents of cluster.json, which all agents of a Cluster share. */
export type AgentSettings = z.infer<typeof settingsSchema>;

/**
 * Parses the file cluster.json.
 * @throws if the file is invalid, which means that an incompatible operator version wrote it
 */
export function parseAgentSettings(text: string): AgentSettings {
  return settingsSchema.parse(JSON.parse(text));
}

/** The names and addresses of this instance, and the addresses of its peers. */
export type Identity = {
  readonly clusterName: string;
  readonly namespace: string;
  readonly podName: string;
  readonly podUid: string;
  readonly ordinal: number;
  /** The loopback address of the local server. */
  readonly local: Endpoint;
  /**
   * The address of mysqld's admin interface, which is exempt from max_connections.
   * mysqld does not listen there if the user's settings name another address or port.
   */
  readonly admin?: Endpoint;
  /** The address of the primary Service. Undefined in tests, which have no kube-proxy. */
  readonly primaryService?: Endpoint;
  /** Returns the address at which other members reach the instance with this ordinal. */
  readonly endpointOf: (ordinal: number) => Endpoint;
};

/** MySQL's default admin_port. */
const ADMIN_PORT = 33_062;

/** Builds an instance's Identity from its Pod. @throws if the Pod's name has no ordinal */
export function instanceIdentityOf(pod: {
  clusterName: string;
  podNamespace: string;
  podName: string;
  podUid: string;
  clusterDomain: string;
  port: number;
}): Identity {
  const { clusterName, podNamespace: namespace, clusterDomain: domain, port } = pod;
  const ordinal = ordinalOf(pod.podName);
  if (ordinal === undefined) throw new Error(`Pod name ${pod.podName} does not end in an ordinal`);
  return {
    clusterName,
    namespace,
    podName: pod.podName,
    podUid: pod.podUid,
    ordinal,
    local: { host: "127.0.0.1", port },
    admin: { host: "127.0.0.1", port: ADMIN_PORT },
    primaryService: { host: `${primaryServiceName(clusterName)}.${namespace}.svc.${domain}`, port },
    endpointOf: (ordinal) => ({
      host: instanceHost({ clusterName, ordinal, namespace, domain }),
      port,
    }),
  };
}

/** The address at which other members reach this instance. */
export function ownEndpoint(identity: Identity): Endpoint {
  return identity.endpointOf(identity.ordinal);
}

/** The `host:port` of the instance with this ordinal, as MySQL Shell's metadata records it. */
export function addressOfOrdinal(identity: Identity, ordinal: number): string {
  return formatEndpoint(identity.endpointOf(ordinal));
}

/** The name of a member's Pod; undefined if the member does not belong to this Cluster. */
export function podNameOfMember(identity: Identity, member: Endpoint): string | undefined {
  for (let ordinal = 0; ordinal < MAX_MEMBERS; ordinal++) {
    const { host, port } = identity.endpointOf(ordinal);
    if (host === member.host && port === member.port) return podName(identity.clusterName, ordinal);
  }
  return undefined;
}
