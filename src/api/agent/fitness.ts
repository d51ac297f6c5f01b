// The one verdict on whether a member's data may be trusted. Every reader of data asks here, and
// RULES says what each kind of distrust means for each use. Lag is not distrust.

import type { ClusterStatus } from "../cluster/status.ts";
import {
  type DifferingServer,
  differingServersOf,
  SOURCE_SERVER,
  type Tie,
  tieOf,
} from "../cluster/verification.ts";
import type { InstanceReport } from "./instance-report.ts";

/**
 *   read      serve clients of the read Services
 *   promote   become the primary. In an election, a refused member is the last choice
 *   seed      reboot the group. A refused member is the last choice among equal GTID sets
 *   clone     be the donor of another member's clone
 *   logs      supply transactions to a member that catches up
 *   backup    be copied to a backup, a dump or another Cluster, or remain alone in a scale-down
 */
export type DataUse = "read" | "promote" | "seed" | "clone" | "logs" | "backup";

/**
 * The uses that each cause refuses, the gravest cause first. For other uses, it is only a doubt.
 * A tie and differing schemas blame no member, so clients stay on the primary's side.
 */
const RULES = {
  // The binary logs hold the group's transactions, whatever the member's rows are.
  differs: ["read", "promote", "seed", "clone", "backup"],
  // This includes a misnumbered member. A reboot compares the GTID sets itself.
  errant: ["read", "promote", "clone", "logs", "backup"],
  // A clone repairs it without approval, so it is not "unfit" in the sense of a plan.
  damaged: ["read", "promote", "seed", "clone", "backup"],
  // A clone during a tie would erase a side or outvote it.
  tieOtherSide: ["read", "promote", "seed", "clone"],
  schemasOtherSide: ["read", "promote", "seed", "clone"],
  // No intact member is ONLINE, so clients and dumps get what can still be read.
  damagedAlone: ["seed", "clone"],
  tie: ["clone"],
  schemas: [],
  // All members of the standby are alike, so none is a better choice.
  source: [],
  sourceUnverified: [],
  // This follows every start of an agent. Copies check the numbering themselves.
  unchecked: ["promote"],
} as const satisfies Record<string, readonly DataUse[]>;

export type DistrustCause = keyof typeof RULES;

export type Distrust = {
  readonly cause: DistrustCause;
  /** Names the member, the cause and the remedy. */
  readonly message: string;
};

/** What a Cluster's status records against its members' data. */
export type TrustEvidence = {
  /** The servers that `verify` found different. */
  readonly differing?: readonly DifferingServer[];
  readonly tie?: Tie | undefined;
  /** True if a standby cannot prove that its source has kept every transaction. */
  readonly isSourceUnverified?: boolean;
  /** Pods that have errant transactions, inside or outside the group. */
  readonly errantMembers?: readonly string[];
  /** Pods that have the damage mark. */
  readonly damagedMembers?: readonly string[];
  /** The ONLINE Pods without that mark. If this is unknown, one is assumed to exist. */
  readonly intactMembers?: readonly string[];
  /** Set while schemas differ: the Pods that differed from the primary, as far as they are known. */
  readonly schemaOutliers?: readonly string[] | undefined;
  /** True while secondaries can compute wrong values for a generated column. */
  readonly hasUnsafeColumns?: boolean;
  /** The first primary. Without one, the side that had the primary at the comparison counts. */
  readonly primary?: string | undefined;
};

/** What a member's agent knows. Without a report of its GTID numbering, that counts as passed. */
export type MemberEvidence = Pick<InstanceReport, "gtidNumbering"> & {
  readonly findings?: readonly { readonly reason: string }[] | undefined;
  /** What the member's server shows now. It overrules the status, which may be out of date. */
  readonly isDamaged?: boolean;
};

type Status =
  | Pick<ClusterStatus, "instances" | "plans" | "primary" | "verification" | "warnings">
  | undefined;

export function trustEvidenceOf(status: Status): TrustEvidence {
  const { plans = [], warnings = [] } = status ?? {};
  const schemas = warnings.find(({ reason }) => reason === "SchemasDiffer");
  const errant = warnings.filter(({ reason }) => reason === "ErrantTransactions");
  const damagedMembers = warnings.filter(({ reason }) => reason === "PagesDamaged")
    .flatMap(({ members = [] }) => members);
  const online = status?.instances?.filter(({ state }) => state === "Online");
  const intactMembers = online?.map(({ name }) => name)
    .filter((name) => !damagedMembers.includes(name));
  return {
    ...(damagedMembers.length > 0 && { damagedMembers }),
    ...(intactMembers && { intactMembers }),
    differing: differingServersOf(status),
    tie: tieOf(status),
    errantMembers: plans.filter(({ action }) => action === "Reclone")
      .flatMap(({ members }) => members).filter(({ beyond }) => beyond !== undefined)
      .map(({ name }) => name).concat(errant.flatMap(({ members = [] }) => members)),
    schemaOutliers: schemas && (schemas.members ?? []),
    ...(status?.warnings?.some(({ reason }) => reason === "SourceUnverified") &&
      { isSourceUnverified: true }),
    ...(warnings.some(({ reason }) => reason === "GeneratedColumnsUnsafe") &&
      { hasUnsafeColumns: true }),
    primary: status?.primary?.split(",")[0],
  };
}

/** Everything that is known against the member in the Pod `name`, the gravest cause first. */
export function listDistrust(
  name: string,
  evidence: TrustEvidence | undefined,
  { findings = [], gtidNumbering, isDamaged }: MemberEvidence = {},
): Distrust[] {
  const { differing = [], errantMembers = [], primary, schemaOutliers, tie } = evidence ?? {};
  const blamed = [...differing.map((server) => server.name), ...errantMembers]
    .filter((one) => one !== SOURCE_SERVER);
  const primarySide = tie?.sides.find((side) => side.includes(primary ?? "")) ?? tie?.sides[0];
  const isOffSide = tie !== undefined && name !== primary && !primarySide?.includes(name);
  const hasOtherSchemas = (pod: string): boolean =>
    schemaOutliers?.includes(pod) !== schemaOutliers?.includes(primary ?? "");
  // A primary that is known to be wrong is no standard for the members that must repair it.
  const isPrimaryBlamed = blamed.some((pod) => pod === (primary ?? pod) && !hasOtherSchemas(pod));
  const isOutlier = hasOtherSchemas(name) && !isPrimaryBlamed;
  const isMarked = isDamaged ?? (evidence?.damagedMembers?.includes(name) === true ||
    findings.some(({ reason }) => reason === "PagesDamaged"));
  const hasIntactPeer =
    evidence?.intactMembers?.some((pod) => pod !== name && !blamed.includes(pod)) ?? true;
  const applies: Record<DistrustCause, boolean> = {
    differs: differing.some((server) => server.name === name),
    errant: errantMembers.includes(name) || gtidNumbering === "failed" ||
      findings.some(({ reason }) => reason === "ErrantTransactions"),
    damaged: isMarked && hasIntactPeer,
    damagedAlone: isMarked && !hasIntactPeer,
    tieOtherSide: isOffSide,
    schemasOtherSide: isOutlier,
    tie: tie !== undefined && !isOffSide,
    schemas: schemaOutliers !== undefined && !isOutlier,
    source: differing.some((server) => server.name === SOURCE_SERVER),
    sourceUnverified: evidence?.isSourceUnverified === true,
    unchecked: gtidNumbering === "unchecked",
  };
  return (Object.keys(RULES) as DistrustCause[]).filter((cause) => applies[cause])
    .map((cause) => ({ cause, message: MESSAGES[cause](name) }));
}

/** Why the member in the Pod `name` is refused for this use, or undefined if it is not. */
export function findRefusal(
  use: DataUse,
  name: string,
  evidence: TrustEvidence | undefined,
  report?: MemberEvidence,
): Distrust | undefined {
  return listDistrust(name, evidence, report)
    .find(({ cause }) => RULES[cause].some((refused) => refused === use));
}

/** Why the member must not become the primary, or undefined if it may. */
export function findUnfitness(
  name: string,
  report: MemberEvidence | undefined,
  status: Status,
): Distrust | undefined {
  return findRefusal("promote", name, trustEvidenceOf(status), report);
}

const RECLONE_REMEDY = "Approve the plan in status.plans that clones it";
const TIE_REMEDY = "Name the member to keep, with kubectl mysql verify CLUSTER --keep POD";
const DAMAGE_REMEDY = "Follow the Cluster's warning PagesDamaged";
const SCHEMAS_REMEDY = "Follow the Cluster's warning SchemasDiffer";

const MESSAGES: Record<DistrustCause, (name: string) => string> = {
  differs: (name) =>
    `the last comparison found that the data of ${name} differs. ${RECLONE_REMEDY}, ` +
    "or repair the data and run kubectl mysql verify again",
  errant: (name) => `${name} has errant transactions. ${RECLONE_REMEDY}`,
  damaged: (name) => `${name} is damaged. ${DAMAGE_REMEDY}`,
  damagedAlone: (name) => `${name} is damaged, and no intact member is ONLINE. ${DAMAGE_REMEDY}`,
  tieOtherSide: (name) =>
    `the last comparison ended in a tie, and ${name} is not on the primary's side. ${TIE_REMEDY}`,
  schemasOtherSide: (name) => `the schemas of ${name} differ from the primary's. ${SCHEMAS_REMEDY}`,
  tie: (name) =>
    `the last comparison ended in a tie, so the data of ${name} may be wrong. ${TIE_REMEDY}`,
  schemas: (name) => `the members' schemas differ, so ${name} may lack tables. ${SCHEMAS_REMEDY}`,
  source: (name) =>
    `${name} belongs to a standby whose data differs from its source's. ${RECLONE_REMEDY}`,
  sourceUnverified: (name) =>
    `${name} belongs to a standby that may differ from its source. Run kubectl mysql verify`,
  unchecked: (name) =>
    `the agent of ${name} has not confirmed yet that the member assigns the same GTIDs ` +
    "as its peers. Wait until it has caught up, and check that its agent is running",
};
