// Pure: builds the messages about failed actions, such as the one for the wait reason
// "ActionFailed". The agent retries indefinitely, so after repeated failures the message also tells
// the user what to do.

import type { Finding } from "../../api/agent/findings.ts";
import {
  describeUnsupportedTables,
  type UnsupportedTables,
} from "../../mysql/shell/reboot-check.ts";
import type { ActionType } from "./actions.ts";
import type { ActionFailureHistory, Facts } from "./facts.ts";

const FAILURES_BEFORE_REMEDY = 3;

const JOIN_REMEDY = "If the Cluster has the warning MemberUnreachable, repair the network first. " +
  "If this member cannot be repaired, delete its volume claim and its Pod while the " +
  "other members are ONLINE. The new Pod then copies its data from the group";

const REMEDIES: Readonly<Partial<Record<ActionType, string>>> = {
  "apply-received":
    "Wait for a long transaction, or find a lock with SHOW PROCESSLIST on this member",
  "reboot-cluster": "To recover by hand, set spec.paused, run " +
    "dba.rebootClusterFromCompleteOutage() in MySQL Shell on this member, and unset spec.paused",
  "clone": "A clone needs a volume as large as the donor's data, and a node with the donor's " +
    "processor architecture. A donor refuses it while a backup is cloning that donor",
  "catch-up": JOIN_REMEDY,
  "stop-copy": JOIN_REMEDY,
  "start-group-replication": JOIN_REMEDY,
  "rejoin-instance": JOIN_REMEDY,
  "add-instance": JOIN_REMEDY,
  "reclone-instance": JOIN_REMEDY,
  "mark-excluded": JOIN_REMEDY,
  "leave-group": "Deleting the Pod restarts mysqld outside the group",
  "leave-to-rejoin": "Deleting the Pod restarts mysqld with one applier worker",
  "set-primary": "To cancel a switchover that you requested, remove the set-primary annotation",
  "remove-member": "To cancel the scale-down, set spec.members back to its previous value",
  "set-label": "This failure affects only the name that MySQL Shell shows for the member",
  "keep-account": "Run ALTER USER mysqlagent PASSWORD EXPIRE NEVER on the primary, before the " +
    "agents' password expires",
};

/**
 * Describes the last failure, and adds a remedy after repeated failures. `next` is the action that
 * will be retried.
 */
export function describeActionFailure(next: ActionType, facts: Facts): string {
  const { history, self } = facts;
  if (history.unsupportedTables) return describeTableRemedy(next, history.unsupportedTables, facts);
  if ((history.streak ?? 0) < FAILURES_BEFORE_REMEDY) return history.lastFailure;
  const retry = "This keeps failing; the agent retries about once a minute until the cause is " +
    `fixed. For details: kubectl logs -n ${self.namespace} ${self.pod} --all-containers`;
  const cause = history.lastFailure.replace(/\.$/, "");
  return [cause, retry, REMEDIES[next] ?? []].flat().join(". ");
}

function describeTableRemedy(
  next: ActionType,
  tables: UnsupportedTables,
  { cluster, self }: Facts,
): string {
  const isStandby = cluster?.spec?.replica?.enabled === true;
  const list = (atSource: boolean): string =>
    describeUnsupportedTables(tables, atSource).join(". There are also ");
  if (next !== "reboot-cluster" && next !== "create-cluster") {
    return `this member cannot join because of ${list(isStandby)}. It joins by itself about a ` +
      `minute after the tables are corrected on the ${isStandby ? "source" : "primary"}`;
  }
  // In a reboot, the change reaches the other members through the binary log. A new group is
  // created only from exactly the restored GTID set, and its other members are cloned.
  const unlogged = next === "create-cluster" ? ", SESSION sql_log_bin = 0" : "";
  const standby = isStandby ? ". Also correct the source, and then reclone this standby" : "";
  return `MySQL Shell cannot start the group because of ${list(false)}. Do that on this member ` +
    `only: set spec.paused, run kubectl mysql connect ${self.clusterName} -n ${self.namespace} ` +
    `--member ${self.pod}, enter SET GLOBAL super_read_only = OFF${unlogged}; and then the ALTER ` +
    `statements, and unset spec.paused${standby}`;
}

/** The advice in the "ActionFailing" warning, which a member reports while it stays ONLINE. */
export function adviceForFailingAction(action: ActionType): string {
  const retry = "The agent retries until the cause is fixed; its log has the details";
  return [retry, REMEDIES[action] ?? []].flat().join(". ");
}

/**
 * The warning while a clone runs again after repeated failures. The wait "ActionFailed" shows only
 * between two attempts, and an attempt can take hours.
 */
export function deriveCloneRetryFindings(
  running: string | undefined,
  { failures, lastFailure, streak = 0 }: ActionFailureHistory,
): Finding[] {
  if (running !== "clone" && running !== "reclone-instance") return [];
  if (failures[running] === undefined || streak < FAILURES_BEFORE_REMEDY) return [];
  const cause = lastFailure.replace(/\.$/, "");
  const message = `${running} keeps failing: ${cause}. ${adviceForFailingAction("clone")}`;
  return [{ reason: "ActionFailing", message }];
}
