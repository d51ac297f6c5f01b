// The User kind: a MySQL account with its grants, its limits and a connection Secret.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import { localObjectReferenceSchema } from "../cluster/pod-fields.ts";
import { PASSWORD_FOR_LABEL } from "../labels.ts";
import { stringMapSchema, withValidationRules } from "../rule.ts";
import { applicationStatusSchema, DELETION_POLICIES, immutableFieldRule } from "./common-fields.ts";
import {
  accountNameSchema,
  DATABASE_PRIVILEGES,
  databaseNameSchema,
  sqlNameSchema,
  TABLE_PRIVILEGES,
} from "./privileges.ts";

const MAX_GRANTS = 64;
const DATABASE_ACCESS = ["Owner", "ReadWrite", "ReadOnly", "ChangeCapture"] as const;
const objectName = localObjectReferenceSchema("").shape.name;
const limit = z.int().min(0).max(2 ** 31 - 1);
const metadataMap = stringMapSchema({ maxEntries: 32, maxLength: 1024 });
const tablePrivileges: readonly string[] = TABLE_PRIVILEGES;

export const databaseGrantSchema = z.object({
  database: databaseNameSchema.describe("Name in MySQL, without wildcards."),
  table: sqlNameSchema(64).describe("Limits the grant to one existing table.").optional(),
  access: z.enum(DATABASE_ACCESS).optional(),
  privileges: z.array(z.enum(DATABASE_PRIVILEGES).describe("A MySQL privilege."))
    .min(1).max(DATABASE_PRIVILEGES.length)
    .describe("Instead of access: a list such as [SELECT, INSERT].").optional(),
});

const grantSchema = withValidationRules(
  databaseGrantSchema.extend({
    database: databaseGrantSchema.shape.database.optional(),
    access: z.enum([...DATABASE_ACCESS, "Monitor"]).describe("A set of privileges.").optional(),
  }),
  [{
    cel: "has(self.database) ? !has(self.access) || self.access != 'Monitor' : " +
      "!has(self.table) && has(self.access) && self.access in ['Monitor', 'ChangeCapture']",
    check: ({ access, database, table }) =>
      database === undefined
        ? table === undefined && (access === "Monitor" || access === "ChangeCapture")
        : access !== "Monitor",
    message: "Monitor and ChangeCapture cover the whole server, and other grants need a database",
    remedy: "write such an access alone, or name a database",
  }, {
    cel: "has(self.access) != has(self.privileges)",
    check: ({ access, privileges }) => (access === undefined) !== (privileges === undefined),
    message: "a grant needs either access or privileges",
    remedy: "set exactly one of them",
  }, {
    cel: "!has(self.table) || !has(self.privileges) || " +
      `self.privileges.all(name, name in ${JSON.stringify(TABLE_PRIVILEGES)})`,
    check: ({ privileges = [], table }) =>
      table === undefined || privileges.every((name) => tablePrivileges.includes(name)),
    message: "one of the privileges applies only to a whole database",
    remedy: "move it to a grant without a table",
  }],
).describe("Privileges on one database or table.");

export const userSpecSchema = withValidationRules(
  z.object({
    cluster: localObjectReferenceSchema("The Cluster. Immutable."),
    name: accountNameSchema.describe("Name in MySQL. Immutable. Default: metadata.name.")
      .optional(),
    grants: z.array(grantSchema).max(MAX_GRANTS)
      .describe("All of the account's privileges. Others are revoked.").default([]),
    maxConnections: limit.describe("On each member; 0 means no limit.").default(0),
    maxQueriesPerHour: limit.describe("On each member; 0 means no limit.").default(0),
    requireTls: z.boolean().describe("Refuses unencrypted connections.").default(false),
    secret: z.object({
      name: objectName.describe("Default: metadata.name with the suffix -connection.").optional(),
      labels: metadataMap.describe("Labels of the Secret.").optional(),
      annotations: metadataMap.describe("Annotations of the Secret.").optional(),
    }).describe("The connection Secret: name (immutable), labels and annotations.").optional(),
    passwordSecret: localObjectReferenceSchema(
      `Your own Secret with the key password and the label ${PASSWORD_FOR_LABEL}=CLUSTER. ` +
        "Immutable.",
    ).optional(),
    passwordOverlapMinutes: limit.describe("How long the previous password keeps working.")
      .default(60),
    initSql: z.object({
      configMap: objectName.describe("Name of the ConfigMap."),
      key: z.string().max(253).describe("Key of the script.").default("init.sql"),
    }).describe("A script that runs once, as this account: configMap, and key (default init.sql).")
      .optional(),
    schemaMigrations: z.boolean().describe(
      "Allows CALL mysql.disable_generated_keys(), to add or change primary keys.",
    ).optional(),
    xaRecover: z.boolean().describe(
      "Allows XA RECOVER, which lists the prepared XA transactions of all accounts.",
    ).optional(),
    adopt: z.boolean().describe("Takes over an account that was created with SQL.").default(false),
    deletionPolicy: z.enum(DELETION_POLICIES)
      .describe("When this object is deleted, Retain locks the account and Delete drops it.")
      .default("Retain"),
  }),
  [],
  [...["cluster", "name", "passwordSecret"].map((field) => immutableFieldRule(field, "User")), {
    ...immutableFieldRule("secret.name", "User"),
    cel: "(has(self.secret) && has(self.secret.name) ? self.secret.name : '') == " +
      "(has(oldSelf.secret) && has(oldSelf.secret.name) ? oldSelf.secret.name : '')",
  }],
).describe("The account to manage. It can connect from any host.");

export const userStatusSchema = applicationStatusSchema.extend({
  binding: z.object({ name: z.string().describe("Name of the Secret.") })
    .describe("User: the connection Secret, for Service Binding.").optional(),
  caHash: z.string().describe("User: identifies the CA certificates in its Secret.").optional(),
  secretVersion: z.string()
    .describe("User: the resourceVersion of the Secret whose password is in effect.").optional(),
}).describe("Observed state. Read-only.");

export type UserSpec = z.output<typeof userSpecSchema>;
export type UserGrant = z.output<typeof databaseGrantSchema>;
export type UserStatus = z.infer<typeof userStatusSchema>;

export interface User extends KubeObject {
  spec?: z.input<typeof userSpecSchema>;
  status?: UserStatus;
}

/** The grants that name a database. */
export function databaseGrantsOf({ grants }: UserSpec): UserGrant[] {
  return grants.filter((grant): grant is UserGrant => grant.database !== undefined);
}
