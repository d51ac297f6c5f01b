// Pure: what a Backup's status says about its use for a restore.

import type { Backup } from "../../api/backup/backup.ts";
import { describeDistrust } from "../../api/backup/distrust.ts";

export type BackupState = {
  readonly state:
    | "Waiting"
    | "Running"
    | "Failed"
    | "Damaged"
    | "Rejected"
    | "Doubtful"
    | "Complete";
  /** Why the Backup waits or has failed, or its warning. */
  readonly note: string;
};

export function classifyBackup({ status }: Backup): BackupState {
  const { conditions = [], distrust, progress } = status ?? {};
  const [failed, complete, warning, running, waiting] = [
    "Failed",
    "Complete",
    "Warning",
    "Running",
    "Reconciling",
  ]
    .map((type) => conditions.find((one) => one.type === type && one.status === "True"));
  if (failed) return { state: "Failed", note: failed.message };
  if (distrust?.level === "rejected") {
    return { state: "Rejected", note: describeDistrust(distrust) };
  }
  if (complete?.reason === "Damaged") return { state: "Damaged", note: complete.message };
  if (distrust) return { state: "Doubtful", note: describeDistrust(distrust) };
  if (complete) return { state: "Complete", note: warning?.message ?? "" };
  if (running) {
    return { state: "Running", note: [running.message, progress].filter(Boolean).join(". ") };
  }
  return { state: "Waiting", note: waiting?.message ?? "Waiting for the operator" };
}
