// The protocol for Databases and Users between the operator and the primary's agent.
//
// The operator writes all Databases and Users of a Cluster into one ConfigMap, and announces each
// new revision in an annotation of the Cluster. The agent applies them, reads the result back, and
// puts the revision and all problems into its instance report. An entry is verified if that revision
// is at least the entry's `since`, and no problem names the entry.
//
// The agent validates the ConfigMap with the same rules as the API server. Write access to the
// ConfigMap therefore gives no more privileges than write access to Users.

import { z } from "zod";
import { parseJson, sameJson } from "../../base/json.ts";
import { databaseSpecSchema, databaseStatusSchema } from "../application/database.ts";
import { accountNameSchema, databaseNameSchema } from "../application/privileges.ts";
import { databaseGrantSchema, userSpecSchema } from "../application/user.ts";

export const APPLICATIONS_KEY = "applications.json";

const entry = {
  /** The name and the UID of the Kubernetes object. */
  object: z.string(),
  uid: z.string(),
  /** The revision in which this entry last changed. */
  since: z.number(),
  /** Set while an object with `deletionPolicy: Delete` is being deleted. */
  drop: z.boolean().optional(),
};

const { droppedAt, origin } = databaseStatusSchema.shape;
const { adopt, characterSet, collation } = databaseSpecSchema.shape;
const wantedDatabaseSchema = z.object({
  ...entry,
  name: databaseNameSchema,
  characterSet,
  collation,
  adopt,
  /**
   * What the agents have found out.
   * Stored data up to 0.3.0: absent, and the entry owns its database.
   */
  origin,
  droppedAt,
  /** The `droppedAt` that the user has last acknowledged. */
  acknowledged: z.string().optional(),
});

const user = userSpecSchema.shape;
const wantedUserSchema = z.object({
  ...entry,
  name: accountNameSchema,
  grants: z.array(databaseGrantSchema),
  /** The access level Monitor. */
  monitor: z.boolean().optional(),
  /** The access level ChangeCapture without a database. */
  changeCapture: z.boolean().optional(),
  schemaMigrations: user.schemaMigrations,
  xaRecover: user.xaRecover,
  maxConnections: user.maxConnections,
  maxQueriesPerHour: user.maxQueriesPerHour,
  requireTls: user.requireTls,
  passwordOverlapMinutes: user.passwordOverlapMinutes,
  initSql: user.initSql,
  adopt: user.adopt,
  /** The Secret with the password. Without it, an existing account keeps its password. */
  secret: z.object({ name: z.string(), uid: z.string(), resourceVersion: z.string() }).optional(),
});

const wantedApplicationsSchema = z.object({
  clusterUid: z.string(),
  /** The UID of the last Restore that replaced the Cluster's data. */
  restoreUid: z.string().optional(),
  /** Grows with every change. It is based on the time, so it also grows if the ConfigMap is lost. */
  revision: z.number(),
  databases: z.array(wantedDatabaseSchema),
  users: z.array(wantedUserSchema),
});

export type WantedDatabase = z.output<typeof wantedDatabaseSchema>;
export type WantedUser = z.output<typeof wantedUserSchema>;
export type WantedApplications = z.output<typeof wantedApplicationsSchema>;

const uncheckedEntriesSchema = z.array(z.custom<{ uid?: unknown } | null>());
const outlineSchema = wantedApplicationsSchema.extend({
  databases: uncheckedEntriesSchema,
  users: uncheckedEntriesSchema,
});

/**
 * Returns undefined unless the whole text is valid. `known` is an earlier result, whose entries are
 * reused instead of validated again if they have not changed.
 */
export function parseWantedApplications(
  text: string | undefined,
  known?: WantedApplications,
): WantedApplications | undefined {
  const outline = outlineSchema.safeParse(parseJson(text ?? "")).data;
  if (outline === undefined) return undefined;
  const databases = parseEntries(outline.databases, wantedDatabaseSchema, known?.databases);
  const users = parseEntries(outline.users, wantedUserSchema, known?.users);
  return databases && users && { ...outline, databases, users };
}

function parseEntries<E extends { uid: string }>(
  entries: z.output<typeof uncheckedEntriesSchema>,
  schema: z.ZodType<E>,
  known: readonly E[] = [],
): E[] | undefined {
  const byUid = new Map<unknown, E>(known.map((one) => [one.uid, one]));
  const parsed = entries.map((one) => {
    const old = byUid.get(one?.uid);
    return sameJson(one, old) ? old : schema.safeParse(one).data;
  });
  return parsed.every((one) => one !== undefined) ? parsed : undefined;
}

export const applicationsReportSchema = z.object({
  revision: z.number(),
  /** Entries with the same problem share an item. */
  problems: z.array(z.object({
    uids: z.array(z.string()),
    reason: z.enum([
      "Pending",
      "InvalidSpec",
      "NameConflict",
      "ReferenceMissing",
      "StatementFailed",
      "InitSqlFailed",
    ]),
    message: z.string(),
  })),
  /** Remarks that leave an entry Ready. */
  notes: z.array(
    z.object({
      uids: z.array(z.string()),
      reason: z.enum(["Hint", "Warning"]),
      message: z.string(),
    }),
  ).optional(),
  /** Running Pods up to 0.6.0: absent, and those agents ignore `changeCapture`. */
  knowsChangeCapture: z.boolean().optional(),
  /** By UID, the origins that differ from the entry's. */
  origins: z.record(z.string(), origin.unwrap()).optional(),
  /** The latest repairs of changes that were made with SQL. */
  repairs: z.array(z.object({ uid: z.string(), at: z.string(), what: z.string() })),
});

export type ApplicationsReport = z.infer<typeof applicationsReportSchema>;
export type ApplicationProblem = Omit<ApplicationsReport["problems"][number], "uids">;
export type ApplicationNote = Omit<NonNullable<ApplicationsReport["notes"]>[number], "uids">;
export type DatabaseOrigin = NonNullable<WantedDatabase["origin"]>;
