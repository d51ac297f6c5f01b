// The fields of Cluster.spec that make a Cluster copy and follow a MySQL server outside its group.

import { z } from "zod";
import { MYSQL_PORT } from "../agent/pod-paths.ts";
import { withValidationRules } from "../rule.ts";
import { localObjectReferenceSchema } from "./pod-fields.ts";

/** The account with which two peer sites log in to each other. Users cannot have this name. */
export const PEER_USER = "mysql_innodb_peer";
export const USERNAME_KEY = "username";
/** A replication channel cannot send a longer password. */
export const MAX_SOURCE_PASSWORD_BYTES = 32;

const hostSchema = z.string().min(1).max(253).regex(
  /^([A-Za-z0-9][-_.A-Za-z0-9]*|[0-9A-Fa-f]*:[0-9A-Fa-f]*:[0-9A-Fa-f:.]*)$/,
  { error: "must be a host name or an IP address, without a port" },
);
const portSchema = z.int().min(1).max(65_535);

const sourceSchema = withValidationRules(
  z.object({
    host: hostSchema.describe("Host name or IP address of the source's primary."),
    port: portSchema.describe("Default: 3306.").default(MYSQL_PORT),
    credentialsSecret: localObjectReferenceSchema(
      'Secret with "username" and "password" (at most 32 bytes). A peer needs only "password".',
    ),
    caBundle: z.string().max(65_536).regex(/-----BEGIN CERTIFICATE-----/).describe(
      "The source's CA certificates, as PEM of at most 64 KiB. For Amazon RDS, use the bundle of its region. Without it or insecureSkipTLSVerify, a new source is sent no password.",
    ).optional(),
    insecureSkipTLSVerify: z.boolean().describe(
      "Without caBundle, sends the password to any server at this address. Default: false.",
    ).optional(),
    verifyIdentity: z.boolean().describe(
      "Requires the source's certificate to name the host. Default: false.",
    ).default(false),
  }),
  [{
    cel: "!self.verifyIdentity || has(self.caBundle)",
    check: ({ caBundle, verifyIdentity }) => !verifyIdentity || caBundle !== undefined,
    at: "verifyIdentity",
    message: "the source's identity cannot be verified without its CA",
    remedy: "set caBundle",
  }],
).describe("The server to follow.");

export const replicaSchema = z.object({
  enabled: z.boolean().describe(
    "true: the Cluster is a read-only standby. false: it takes writes once the cut-over is safe.",
  ),
  source: sourceSchema,
  peer: z.boolean().describe(
    "The source is a Cluster that names this one as its source. Default: false.",
  ).default(false),
  delaySeconds: z.int().min(0).max(2_592_000).describe(
    "Applies each transaction this long after the source. Default: 0.",
  ).default(0),
}).describe("Replication from a source outside the Cluster. Default: none.");

export const initFromSourceSchema = z.object({
  method: z.enum(["Auto", "Clone", "Dump"]).describe(
    "Auto clones if the source allows it, but prefers a dump with verifyIdentity. Default: Auto.",
  ).default("Auto"),
  host: hostSchema.describe("A replica of the source to copy instead. Default: the source.")
    .optional(),
  port: portSchema.describe("That replica's port. Default: the source's port.").optional(),
  allowInexact: z.boolean().describe(
    "Lets a dump change values. Default: false.",
  ).optional(),
}).describe("Checks and copies spec.replica.source.");

export type ReplicaSpec = z.output<typeof replicaSchema>;
