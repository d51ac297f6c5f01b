// The schema of `status.verification`, and the contract between the operator and the Job that
// compares a Cluster's data. The Job writes only `report`. The operator derives the rest from it.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { replicaSchema } from "./replica-fields.ts";

/** The name under which a standby's source appears among the differing servers. */
export const SOURCE_SERVER = "source";
/** The share of the time in which a comparison may keep one connection per server busy. */
export const DEFAULT_LOAD_PERCENT = 20;

/** The value of `spec.verifySchedule` that turns the automatic comparisons off. */
export const NO_SCHEDULE = "never";

/** What an automatic comparison covers. "members" is every table, but not a standby's source. */
const scopeSchema = z.enum(["all", "members", "generated", "cascades"]);

export const verificationRequestSchema = z.object({
  /** The Job reports only while `status.verification.job` has this name. */
  job: z.string(),
  members: z.int().min(1),
  scope: scopeSchema.optional(),
  loadPercent: z.int().min(1).max(100),
  /** The members for which the Job does not wait, each with the reason. */
  absent: z.record(z.string(), z.string()).optional(),
  /** Set if the Cluster is a standby. */
  replica: replicaSchema.omit({ enabled: true }).optional(),
});

const differenceSchema = z.object({
  /** Such as "table shop.orders" or "trigger shop.audit". */
  object: z.string(),
  server: z.string(),
  /** The majority, or else the primary's side. */
  differFrom: z.array(z.string()),
  /** That rows differ, or how the definition differs. */
  detail: z.string(),
  /** The key range of the differing rows, which only root on `member` can decrypt. */
  keys: z.object({ member: z.string(), sealed: z.string() }).optional(),
  /** The differing lines of a definition, on `server` and on one of the others. */
  excerpts: z.record(z.string(), z.array(z.string())).optional(),
  /** The table's rows on each server, counted while applications write. */
  rowCounts: z.record(z.string(), z.int()).optional(),
});

const reportSchema = z.object({
  isComplete: z.boolean(),
  /** What the counters refer to. A standby's members are compared first, and then its source. */
  phase: z.enum(["members", "source"]),
  tables: z.int(),
  comparedTables: z.int(),
  /** The server's estimate. */
  rows: z.int(),
  comparedRows: z.int(),
  differences: z.array(differenceSchema),
  /** The number of further differences, which only the Job's log lists. */
  omitted: z.int(),
  /** What could not be compared, and why. */
  undecided: z.array(z.string()),
  /** The servers with a proven difference. */
  different: z.array(z.string()),
  /** The servers that were compared completely, and have no difference. */
  equal: z.array(z.string()),
  /** If members differ: the groups within which no difference was found. */
  sides: z.array(z.array(z.string())).optional(),
  /** Some difference between members has no majority, so `different` blames none of them. */
  isTied: z.boolean().optional(),
});

const differingServerSchema = z.object({
  /** A member's Pod, or SOURCE_SERVER if the standby as a whole differs from its source. */
  name: z.string(),
  /** The start of the latest comparison that found this server different, or the time of the choice. */
  since: z.string(),
  /** The member whose data the user has chosen instead. */
  kept: z.string().optional(),
});

/** Members that differ without a majority. No side is blamed until the user names one to keep. */
const tieSchema = z.object({
  /** The Pods of each side, the primary's first. No difference was found within a side. */
  sides: z.array(z.array(z.string())),
  /** The start of the latest comparison that found the tie. */
  since: z.string(),
});

const verificationSchema = z.object({
  state: z.enum(["Running", "Equal", "Different", "Undecided"]),
  /** A server stays listed until a later comparison finds it equal. */
  differing: z.array(differingServerSchema),
  tie: tieSchema.optional(),
  message: z.string().optional(),
  /** The last value of the annotation that a comparison has answered. */
  request: z.string().optional(),
  job: z.string().optional(),
  scope: scopeSchema.optional(),
  startedAt: z.string().optional(),
  completedAt: z.string().optional(),
  /** When a comparison last found everything equal. */
  equalAt: z.string().optional(),
  /** How many comparisons the operator has started by itself since the last clone. */
  repeats: z.int().optional(),
  /** An unreadable report, as from another release, must not hide the differing servers. */
  report: reportSchema.optional().catch(undefined),
});

/** Further properties of `status.verification`, which can be set before the first comparison. */
const noticesSchema = z.object({
  /** Why `spec.verifySchedule` yields no result. */
  scheduleWarning: z.string().optional(),
  /** True if that warning is about an undecided comparison. */
  isWarningUndecided: z.boolean().optional(),
  /** Why the last choice of a member to keep was refused. */
  keepRefusal: z.string().optional(),
  /** When each automatic comparison is due next. */
  membersDueAt: z.string().optional(),
  generatedDueAt: z.string().optional(),
  /**
   * Which members had one applier worker when the tables with cascading keys were last compared.
   */
  comparedCascades: z.enum(["secondaries", "all"]).optional(),
});

/** The field in the CRD. It leaves out the properties, so readers must parse the value. */
export const verificationFieldSchema = z.looseObject({}).describe(
  "The progress or result of the last comparison of the data.",
);

export type VerificationRequest = z.output<typeof verificationRequestSchema>;
export type Scope = z.infer<typeof scopeSchema>;
export type Difference = z.infer<typeof differenceSchema>;
export type VerificationReport = z.infer<typeof reportSchema>;
export type DifferingServer = z.infer<typeof differingServerSchema>;
export type Tie = z.infer<typeof tieSchema>;
export type Verification = z.infer<typeof verificationSchema>;
export type Verdict = Pick<Verification, "differing" | "tie">;
export type VerificationNotices = z.infer<typeof noticesSchema>;

type Status = { readonly verification?: unknown } | undefined;

export function verificationOf(status: Status): Verification | undefined {
  return verificationSchema.safeParse(status?.verification).data;
}

/** Stored data up to 0.6.0: `detail` has the key range in clear text. */
export function withoutStoredKeys(result: Verification | undefined): Verification | undefined {
  if (result?.report === undefined) return result;
  const differences = result.report.differences
    .map((one) => one.detail.startsWith("rows differ: ") ? { ...one, detail: "rows differ" } : one);
  return { ...result, report: { ...result.report, differences } };
}

/** False if the comparison leaves out tables, or a standby's source. */
export function coversAll({ scope = "all" }: Pick<Verification, "scope">): boolean {
  return scope === "all";
}

export function coversAllTables(result: Pick<Verification, "scope">): boolean {
  return coversAll(result) || result.scope === "members";
}

export function differingServersOf(status: Status): readonly DifferingServer[] {
  return verificationOf(status)?.differing ?? [];
}

export function tieOf(status: Status): Tie | undefined {
  return verificationOf(status)?.tie;
}

/** True if a scale-down to the Pods `staying` would remove a whole side of the tie. */
export function losesSide(tie: Tie | undefined, staying: readonly string[]): boolean {
  return tie?.sides.some((side) => !side.some((pod) => staying.includes(pod))) ?? false;
}

export function noticesOf(status: Status): VerificationNotices {
  return noticesSchema.safeParse(status?.verification).data ?? {};
}

/** The user's choice. It ends with the entries that it has caused. */
export function keptMemberOf(
  { differing = [] }: { readonly differing?: readonly DifferingServer[] },
): string | undefined {
  return differing.find(({ kept }) => kept !== undefined)?.kept;
}

export function parseTie(json = "null"): Tie | undefined {
  return tieSchema.safeParse(parseJson(json)).data;
}

export function parseDifferingServers(json = "[]"): DifferingServer[] {
  return z.array(differingServerSchema).safeParse(parseJson(json)).data ?? [];
}

/** Returns undefined unless the text is a whole number from 1 to 100. */
export function parseLoadPercent(text: string): number | undefined {
  return /^([1-9]\d?|100)$/.test(text) ? Number(text) : undefined;
}

/** The message for the reason DataDiffers. It has no key values, which may be personal data. */
export function describeVerdict({ differing, tie }: Verdict): string {
  const members = differing.map(({ name }) => name).filter((name) => name !== SOURCE_SERVER);
  const kept = keptMemberOf({ differing });
  const right = kept === undefined ? "the group's" : `that of ${kept}, which was chosen to be kept`;
  return [
    tie !== undefined &&
    `Tie between ${tie.sides.map((side) => side.join("+")).join(" and ")}: their data differs, ` +
      "and a comparison cannot tell which is right. Choose with kubectl mysql verify " +
      `${tie.sides[0]?.[0]?.replace(/-\d+$/, "")} --keep POD`,
    members.length > 0 && `The data of ${members.join(", ")} differs from ${right}`,
    members.length < differing.length && "The standby's data differs from its source's",
    differing.length > 0 &&
    "Approve the plan that clones the data again, or repair the data and run kubectl mysql verify",
    "See deploy/docs/verify.md",
  ].filter(Boolean).join(". ");
}
