// Pure: renders a User's connection Secret, and the objects through which a Cluster's agents get
// its Databases and Users.

import {
  APPLICATIONS_KEY,
  type WantedApplications,
  type WantedUser,
} from "../../api/agent/applications.ts";
import { MYSQL_PORT } from "../../api/agent/pod-paths.ts";
import type { UserSpec } from "../../api/application/user.ts";
import {
  type ConfigMap,
  configMaps,
  type Role,
  type RoleBinding,
  roleBindings,
  roles,
  type Secret,
} from "../../api/kinds.ts";
import { APP_MANAGED_BY_LABEL, CA_HASH_ANNOTATION, MANAGED_BY_VALUE } from "../../api/labels.ts";
import {
  agentServiceAccountName,
  applicationsName,
  connectionSecretName,
  PASSWORD_KEY,
  primaryServiceName,
  replicasServiceName,
} from "../../api/names.ts";
import { controllerRef } from "../../api/owner.ts";
import { shortHash } from "../../base/hash.ts";
import { sameJson } from "../../base/json.ts";
import type { Secret as SecretValue } from "../../base/secret.ts";
import { type RenderContext, renderObjectMetadata } from "../cluster/render/context.ts";
import { withSortedKeys } from "../write/fingerprint.ts";
import type { Acceptance, Accepted } from "./accept.ts";
import { isDeleting, uidOf } from "./snapshot.ts";

type Context = Pick<RenderContext, "cluster" | "settings">;
type Entry = { readonly uid: string; readonly name: string; readonly since: number };

export const connectionSecretNameOf = ({ object, spec }: Accepted<UserSpec>): string =>
  spec.secret?.name ?? connectionSecretName(object.metadata.name);

/** The Secret follows the Service Binding specification. It is created once and never updated. */
export function renderConnectionSecret(
  user: Accepted<UserSpec>,
  generated: SecretValue,
  ca: string | undefined,
): Secret {
  const { name: username, object, spec } = user;
  const { namespace = "" } = object.metadata;
  const host = `${primaryServiceName(spec.cluster.name)}.${namespace}.svc`;
  const database = spec.grants[0]?.database;
  const password = generated.reveal();
  const uri = `mysql://${encodeURIComponent(username)}:${password}@${host}:${MYSQL_PORT}/` +
    encodeURIComponent(database ?? "");
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: {
      name: connectionSecretNameOf(user),
      namespace,
      labels: { [APP_MANAGED_BY_LABEL]: MANAGED_BY_VALUE, ...spec.secret?.labels },
      annotations: {
        ...spec.secret?.annotations,
        ...(ca && { [CA_HASH_ANNOTATION]: shortHash(ca) }),
      },
      // A blocking owner reference would need a further permission.
      ownerReferences: [{ ...controllerRef(object), blockOwnerDeletion: false }],
    },
    type: "servicebinding.io/mysql",
    stringData: {
      type: "mysql",
      provider: MANAGED_BY_VALUE,
      host,
      replicaHost: `${replicasServiceName(spec.cluster.name)}.${namespace}.svc`,
      port: String(MYSQL_PORT),
      username,
      ...(database !== undefined && { database }),
      ...(ca && { certificates: ca }),
      ...(spec.passwordSecret === undefined && { [PASSWORD_KEY]: password, uri }),
    },
  };
}

export type WantedInput = {
  readonly clusterUid: string;
  readonly acceptance: Acceptance;
  /** The usable Secrets with passwords, by the UID of their User. */
  readonly passwords: ReadonlyMap<string, WantedUser["secret"]>;
  readonly previous: WantedApplications | undefined;
  readonly now: number;
};

/** Returns `previous` itself if nothing has changed. */
export function buildWantedApplications(input: WantedInput): WantedApplications {
  const { acceptance, clusterUid, now, passwords, previous } = input;
  const revision = Math.max(now, (previous?.revision ?? 0) + 1);
  const common = ({ name, object }: Accepted<unknown>) => ({
    object: object.metadata.name,
    uid: uidOf(object),
    since: revision,
    name,
    ...(isDeleting(object) && { drop: true }),
  });
  const databases = acceptance.databases.map((one) => ({
    ...common(one),
    characterSet: one.spec.characterSet,
    collation: one.spec.collation,
  }));
  const users = acceptance.users.map((one) => {
    const { adopt, grants, initSql, passwordOverlapMinutes } = one.spec;
    const { maxConnections, maxQueriesPerHour, requireTls } = one.spec;
    const options = { maxConnections, maxQueriesPerHour, requireTls, passwordOverlapMinutes };
    const secret = passwords.get(uidOf(one.object));
    return { ...common(one), grants, ...options, initSql, adopt, secret };
  });
  const wanted = {
    clusterUid,
    revision,
    databases: mergeEntries(databases, previous?.databases ?? [], acceptance),
    users: mergeEntries<WantedUser>(users, previous?.users ?? [], acceptance),
  };
  return previous && sameJson({ ...wanted, revision: previous.revision }, previous)
    ? previous
    : wanted;
}

/**
 * An unchanged entry keeps its `since`. An object whose spec has become invalid keeps its whole
 * entry, because the agent would lock the account of a User that is missing.
 */
function mergeEntries<E extends Entry>(
  entries: readonly E[],
  previous: readonly E[],
  { refusals }: Acceptance,
): E[] {
  const byUid = new Map(previous.map((entry) => [entry.uid, entry]));
  const names = new Set(entries.map(({ name }) => name));
  const current = entries.map((entry) => {
    const old = byUid.get(entry.uid);
    return old && sameJson({ ...entry, since: old.since }, old) ? old : entry;
  });
  const kept = previous.filter(({ name, uid }) =>
    refusals.get(uid)?.reason === "InvalidSpec" && !names.has(name)
  );
  return [...current, ...kept].sort((a, b) => a.name < b.name ? -1 : 1);
}

/** The permissions come first, because the agent needs them as soon as it has read the ConfigMap. */
export function renderAgentObjects(
  context: Context,
  wanted: WantedApplications,
): [Role, RoleBinding, ConfigMap] {
  const { name: clusterName, namespace = "" } = context.cluster.metadata;
  const name = applicationsName(clusterName);
  const scripts = wanted.users.flatMap(({ initSql }) => initSql?.configMap ?? []);
  const secrets = wanted.users.flatMap(({ secret }) => secret?.name ?? []);
  // A rule without resourceNames would apply to every object of its kind.
  const rules = Object.entries({ configmaps: [name, ...scripts], secrets })
    .filter(([, names]) => names.length > 0)
    .map(([resource, names]) => ({
      apiGroups: [""],
      resources: [resource],
      resourceNames: [...new Set(names)].sort(),
      verbs: ["get"],
    }));
  return [
    { ...renderObjectMetadata(context, { type: roles, name }), rules },
    {
      ...renderObjectMetadata(context, { type: roleBindings, name }),
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name },
      subjects: [{ kind: "ServiceAccount", name: agentServiceAccountName(clusterName), namespace }],
    },
    {
      ...renderObjectMetadata(context, { type: configMaps, name }),
      // Sorted keys give a rendered entry and a parsed entry the same text.
      data: { [APPLICATIONS_KEY]: JSON.stringify(withSortedKeys(wanted)) },
    },
  ];
}
