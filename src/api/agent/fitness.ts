// Decides whether a member's data may be trusted. An unfit member stays in the group and serves
// reads, but is no target for a switchover and the last choice in an election.

import { differingServersOf } from "../cluster/verification.ts";
import type { InstanceReport } from "./instance-report.ts";

export type Unfitness = {
  /** "unchecked" normally ends within seconds. "differs" and "errant" need a clone. */
  readonly cause: "differs" | "errant" | "space" | "unchecked";
  /** Names the member, the cause and the remedy. */
  readonly message: string;
};

const RECLONE_REMEDY = "Approve the plan in status.plans that clones it";

/**
 * Why the member in the Pod `name` is unfit, or undefined if it is fit. Older agents do not report
 * their GTID numbering check, so a missing result counts as passed.
 */
export function findUnfitness(
  name: string,
  report: Pick<InstanceReport, "findings" | "gtidNumbering"> | undefined,
  status: Parameters<typeof differingServersOf>[0],
): Unfitness | undefined {
  if (differingServersOf(status).some((server) => server.name === name)) {
    return {
      cause: "differs",
      message: `the last comparison found that the data of ${name} differs. ${RECLONE_REMEDY}, ` +
        "or repair the data and run kubectl mysql verify again",
    };
  }
  const { findings = [], gtidNumbering } = report ?? {};
  if (gtidNumbering === "failed" || findings.some((one) => one.reason === "ErrantTransactions")) {
    return { cause: "errant", message: `${name} has errant transactions. ${RECLONE_REMEDY}` };
  }
  if (gtidNumbering !== "unchecked") return undefined;
  return {
    cause: "unchecked",
    message: `the agent of ${name} has not confirmed yet that the member assigns the same GTIDs ` +
      "as its peers. Wait until it has caught up, and check that its agent is running",
  };
}
