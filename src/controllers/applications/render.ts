// Pure: renders the objects through which a Cluster's agents get its Databases and Users.

import {
  APPLICATIONS_KEY,
  type ApplicationsReport,
  type WantedApplications,
  type WantedDatabase,
  type WantedUser,
} from "../../api/agent/applications.ts";
import { type Database, databaseStatusSchema } from "../../api/application/database.ts";
import { databaseGrantsOf, type UserGrant } from "../../api/application/user.ts";
import {
  type ConfigMap,
  configMaps,
  type Role,
  type RoleBinding,
  roleBindings,
  roles,
} from "../../api/kinds.ts";
import { ACKNOWLEDGE_DROP_ANNOTATION, DROPPED_AT_ANNOTATION } from "../../api/labels.ts";
import { agentServiceAccountName, applicationsName } from "../../api/names.ts";
import { formatTime } from "../../base/clock.ts";
import { sameJson } from "../../base/json.ts";
import { type RenderContext, renderObjectMetadata } from "../cluster/render/context.ts";
import { withSortedKeys } from "../write/fingerprint.ts";
import type { Acceptance, Accepted } from "./accept.ts";
import { isDeleting, uidOf } from "./snapshot.ts";

type Context = Pick<RenderContext, "cluster" | "settings">;
type Entry = Pick<WantedDatabase, "name" | "origin" | "since" | "uid">;

export type WantedInput = {
  readonly clusterUid: string;
  readonly restoreUid?: string | undefined;
  readonly acceptance: Acceptance;
  /** The usable Secrets with passwords, by the UID of their User. */
  readonly passwords: ReadonlyMap<string, WantedUser["secret"]>;
  readonly previous: WantedApplications | undefined;
  readonly report?: ApplicationsReport | undefined;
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
  const published = new Map(previous?.databases.map((entry) => [entry.uid, entry]));
  const databases = acceptance.databases.map((one) => ({
    ...common(one),
    characterSet: one.spec.characterSet,
    collation: one.spec.collation,
    adopt: one.spec.adopt,
    ...deriveOrigin(one.object, published.get(uidOf(one.object)), input),
  }));
  const users = acceptance.users.map((one) => {
    const { adopt, initSql, passwordOverlapMinutes, schemaMigrations, xaRecover } = one.spec;
    const { maxConnections, maxQueriesPerHour, requireTls } = one.spec;
    const options = { maxConnections, maxQueriesPerHour, requireTls, passwordOverlapMinutes };
    const secret = passwords.get(uidOf(one.object));
    const covers = (level: string): true | undefined =>
      one.spec.grants.some(({ access, database }) => access === level && !database) || undefined;
    const changeCapture = covers("ChangeCapture");
    // For its first snapshot, a log reader must also lock the tables that it reads.
    const grants = databaseGrantsOf(one.spec).map((grant): UserGrant =>
      changeCapture && grant.access === "ReadOnly" ? { ...grant, access: "ChangeCapture" } : grant
    );
    return {
      ...common(one),
      grants,
      changeCapture,
      monitor: covers("Monitor"),
      schemaMigrations,
      xaRecover,
      ...options,
      initSql,
      adopt,
      secret,
    };
  });
  const wanted = {
    clusterUid,
    restoreUid: input.restoreUid,
    revision,
    databases: mergeEntries(databases, previous?.databases ?? [], acceptance),
    users: mergeEntries<WantedUser>(users, previous?.users ?? [], acceptance),
  };
  return previous && sameJson({ ...wanted, revision: previous.revision }, previous)
    ? previous
    : wanted;
}

/** What the object itself remembers. After the restore of a namespace, that is only a drop. */
function recordedOrigin(
  { metadata, status }: Database,
): Pick<WantedDatabase, "droppedAt" | "origin"> {
  if (status?.origin !== undefined) return status;
  const droppedAt = metadata.annotations?.[DROPPED_AT_ANNOTATION];
  const isValid = droppedAt && databaseStatusSchema.shape.droppedAt.safeParse(droppedAt).success;
  return isValid ? { origin: "Dropped", droppedAt } : { origin: "Unknown" };
}

/** The ConfigMap remembers a database's origin. The object takes over if the ConfigMap is lost. */
function deriveOrigin(
  database: Database,
  published: WantedDatabase | undefined,
  { clusterUid, now, previous, report, restoreUid }: WantedInput,
): Pick<WantedDatabase, "acknowledged" | "droppedAt" | "origin"> {
  const { acknowledged, since = Infinity, uid = "" } = published ?? {};
  const { droppedAt, origin } = published ?? recordedOrigin(database);
  if (origin === "Dropped") {
    return database.metadata.annotations?.[ACKNOWLEDGE_DROP_ANNOTATION] === droppedAt
      ? { origin: "Unknown", acknowledged: droppedAt }
      : { origin, droppedAt, acknowledged };
  }
  if (previous !== undefined && previous.clusterUid !== clusterUid) return { origin: "Unknown" };
  // A Restore may have brought back an earlier database of that name.
  if (origin === "Created" && previous && previous.restoreUid !== restoreUid) {
    return { origin: "Existing", acknowledged };
  }
  const reported = report && since <= report.revision ? report.origins?.[uid] : undefined;
  return {
    origin: reported ?? origin,
    acknowledged,
    ...(reported === "Dropped" && { droppedAt: formatTime(now) }),
  };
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
    // A new origin needs no verification, because it comes from the agent.
    return old && sameJson({ ...entry, since: old.since, origin: old.origin }, old)
      ? { ...entry, since: old.since }
      : entry;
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
