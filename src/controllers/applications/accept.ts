// Pure: decides which Databases and Users of a Cluster are published to its agents.

import type { z } from "zod";
import type { WantedApplications, WantedUser } from "../../api/agent/applications.ts";
import { type DatabaseSpec, databaseSpecSchema } from "../../api/application/database.ts";
import { accountNameSchema, databaseNameSchema } from "../../api/application/privileges.ts";
import {
  databaseGrantsOf,
  type UserGrant,
  type UserSpec,
  userSpecSchema,
} from "../../api/application/user.ts";
import { SECRET_WRITTEN_ANNOTATION } from "../../api/labels.ts";
import {
  agentSecretName,
  caSecretName,
  exporterSecretName,
  MAX_USER_NAME_LENGTH,
  rootPasswordSecretName,
} from "../../api/names.ts";
import { describeIssues, parseSpec } from "../../api/parse-spec.ts";
import { sameJson } from "../../base/json.ts";
import { memoizeByIdentity } from "./memoize.ts";
import {
  type ApplicationObject,
  type ApplicationsSnapshot,
  dropsOnDeletion,
  isDeleting,
  uidOf,
  type Verdict,
} from "./snapshot.ts";

/** An object with its validated spec, and its name in MySQL. */
export type Accepted<S> = {
  readonly object: ApplicationObject;
  readonly spec: S;
  readonly name: string;
};

export type Acceptance = {
  readonly databases: readonly Accepted<DatabaseSpec>[];
  readonly users: readonly Accepted<UserSpec>[];
  /** The refused objects, by UID. */
  readonly refusals: ReadonlyMap<string, Verdict>;
};

/** With these limits, the list fits into a ConfigMap, and the report into an annotation. */
export const MAX_OBJECTS_PER_KIND = 1_000;
const MAX_SPEC_BYTES_PER_KIND = 450_000;

type KindSchemas<S> = {
  readonly resource: string;
  readonly specSchema: z.ZodType<S>;
  readonly nameSchema: z.ZodType<string>;
};

type KindRules<S> = {
  readonly validate: (object: ApplicationObject) => Accepted<S> | Verdict;
  /** Two objects conflict if this gives the same text for their names. */
  readonly conflictKey: (name: string) => string;
};

const DATABASE_RULES: KindRules<DatabaseSpec> = {
  validate: memoizeByIdentity((object) =>
    validate(object, {
      resource: "mysqldatabase",
      specSchema: databaseSpecSchema,
      nameSchema: databaseNameSchema,
    })
  ),
  // With lower_case_table_names, two spellings name one database.
  conflictKey: (name) => name.toLowerCase(),
};
const USER_RULES: KindRules<UserSpec> = {
  validate: memoizeByIdentity((object) =>
    refuseSecretName(validate(object, {
      resource: "mysqluser",
      specSchema: userSpecSchema,
      nameSchema: accountNameSchema,
    }))
  ),
  conflictKey: (name) => name,
};

export function decideAcceptance(
  { cluster, databases, users }: Pick<ApplicationsSnapshot, "cluster" | "databases" | "users">,
  previous: WantedApplications | undefined,
): Acceptance {
  const listed = new Set(
    [...previous?.databases ?? [], ...previous?.users ?? []].map((e) => e.uid),
  );
  // An object that is being deleted comes last, so it never drops what another object claims.
  const rank = (object: ApplicationObject): string =>
    [
      Number(isDeleting(object)),
      Number(!listed.has(uidOf(object))),
      // Restored objects have new UIDs and creation times.
      Number(!object.metadata.annotations?.[SECRET_WRITTEN_ANNOTATION]),
      object.metadata.creationTimestamp,
      object.metadata.name,
    ].join(" ");
  const inOrder = (objects: readonly ApplicationObject[]): ApplicationObject[] =>
    objects.filter((object) => !isDeleting(object) || dropsOnDeletion(object, cluster))
      .map((object) => ({ object, rank: rank(object) }))
      .sort((a, b) => a.rank < b.rank ? -1 : 1).map(({ object }) => object);
  const refusals = new Map<string, Verdict>();
  const published = new Map(previous?.users.map((entry) => [entry.uid, entry]));
  const validateUser = (object: ApplicationObject): Accepted<UserSpec> | Verdict =>
    refuseNarrowCapture(USER_RULES.validate(object), published.get(uidOf(object)));
  return {
    databases: acceptKind(inOrder(databases), DATABASE_RULES, refusals),
    users: acceptKind(inOrder(users), { ...USER_RULES, validate: validateUser }, refusals),
    refusals,
  };
}

function acceptKind<S extends { name?: string | undefined }>(
  objects: readonly ApplicationObject[],
  rules: KindRules<S>,
  refusals: Map<string, Verdict>,
): Accepted<S>[] {
  const accepted = new Map<string, Accepted<S>>();
  let bytes = 0;
  const classify = (one: Accepted<S>, size: number): Verdict | undefined => {
    const { kind } = one.object;
    const holder = accepted.get(rules.conflictKey(one.name))?.object.metadata.name;
    if (holder !== undefined) {
      const message = `The ${kind} ${holder} already manages this name. Delete one of the two`;
      return { reason: "NameConflict", message };
    }
    if (accepted.size < MAX_OBJECTS_PER_KIND && bytes + size <= MAX_SPEC_BYTES_PER_KIND) return;
    const message = `A Cluster can have ${MAX_OBJECTS_PER_KIND} ${kind}s, with ` +
      `${MAX_SPEC_BYTES_PER_KIND} bytes of specs in total. Use another Cluster`;
    return { reason: "InvalidSpec", message };
  };
  for (const object of objects) {
    const one = rules.validate(object);
    const size = Buffer.byteLength(JSON.stringify(object.spec ?? {}));
    const refusal = "reason" in one ? one : classify(one, size);
    if (refusal !== undefined) refusals.set(uidOf(object), refusal);
    if (refusal !== undefined || "reason" in one) continue;
    accepted.set(rules.conflictKey(one.name), one);
    bytes += size;
  }
  return [...accepted.values()];
}

function validate<S extends { name?: string | undefined }>(
  object: ApplicationObject,
  { nameSchema, resource, specSchema }: KindSchemas<S>,
): Accepted<S> | Verdict {
  const parsed = parseSpec(specSchema, object.spec, resource);
  if (!parsed.ok) return { reason: "InvalidSpec", message: describeIssues(parsed.issues) };
  const name = parsed.spec.name ?? object.metadata.name;
  const issue = nameSchema.safeParse(name).error?.issues[0]?.message;
  if (issue === undefined) return { object, spec: parsed.spec, name };
  const message = `metadata.name cannot be the name in MySQL (${issue}). ` +
    `Create the ${object.kind} again, with spec.name`;
  return { reason: "InvalidSpec", message };
}

function refuseSecretName(user: Accepted<UserSpec> | Verdict): Accepted<UserSpec> | Verdict {
  if ("reason" in user || isDeleting(user.object)) return user;
  const { cluster, secret } = user.spec;
  if (secret?.name === undefined && user.object.metadata.name.length > MAX_USER_NAME_LENGTH) {
    const message = `metadata.name has more than ${MAX_USER_NAME_LENGTH} characters, so the name ` +
      "of the connection Secret would be too long. Create the User again, with spec.secret.name";
    return { reason: "InvalidSpec", message };
  }
  const reserved = [agentSecretName, caSecretName, exporterSecretName, rootPasswordSecretName];
  if (!reserved.some((nameOf) => nameOf(cluster.name) === secret?.name)) return user;
  const message = `The Cluster needs the name ${secret?.name} for a Secret of its own. ` +
    "Create the User again with another spec.secret.name";
  return { reason: "InvalidSpec", message };
}

/**
 * MySQL cannot limit the binary log to one database, so a new ChangeCapture grant must not name
 * one. A grant is not new if the agents have it, or if its User has worked before it lost its
 * entry, as in a restored namespace.
 */
function refuseNarrowCapture(
  user: Accepted<UserSpec> | Verdict,
  published: WantedUser | undefined,
): Accepted<UserSpec> | Verdict {
  if ("reason" in user || isDeleting(user.object)) return user;
  if (!published && user.object.metadata.annotations?.[SECRET_WRITTEN_ANNOTATION]) return user;
  const isNew = (grant: UserGrant): boolean =>
    !published?.grants.some((one) => sameJson(one, grant));
  const grant = databaseGrantsOf(user.spec).find((one) =>
    one.access === "ChangeCapture" && isNew(one)
  );
  if (grant === undefined) return user;
  const message = "ChangeCapture reads the changes of every database, so it cannot name one. " +
    `Write { access: ChangeCapture } beside { database: ${grant.database}, access: ReadOnly }`;
  return { reason: "InvalidSpec", message };
}
