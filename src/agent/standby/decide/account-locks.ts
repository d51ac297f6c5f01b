// Pure: which copied accounts a standby locks because its source has withdrawn them, and
// which of those it unlocks again.

import { z } from "zod";
import { isApplicationAccount } from "../../../api/cluster/source-scope.ts";
import { sameJson } from "../../../base/json.ts";
import type { InventoryAccount } from "../../../mysql/standby/inventory.ts";
import { formatAccount } from "./differences.ts";

export const lockRecordSchema = z.object({
  /** The UIDs that this Cluster has had. A recreated Cluster gets a new one. */
  ownUids: z.array(z.string()),
  /** The accounts that both sides have had. Any other one may have been created here. */
  copied: z.array(z.string()),
  /** The accounts that the standby has locked. It never unlocks another one. */
  locked: z.array(z.string()),
}).catch({ ownUids: [], copied: [], locked: [] });

export type LockRecord = z.infer<typeof lockRecordSchema>;

export type LockFacts = {
  readonly source: readonly InventoryAccount[];
  readonly local: readonly InventoryAccount[];
  readonly record: LockRecord;
  readonly clusterUid: string;
  /** The account names of this Cluster's Users. */
  readonly declared: readonly string[];
};

/** `record` must be stored before the accounts are changed. */
export type LockPlan = Record<"lock" | "unlock", InventoryAccount[]> & { record: LockRecord };

export function planAccountLocks(facts: LockFacts): LockPlan {
  const { clusterUid, declared, local, record, source } = facts;
  const ownUids = [...new Set([...record.ownUids, clusterUid])];
  const originals = new Map(source.map((one) => [formatAccount(one), one]));
  const plan: LockPlan = { lock: [], unlock: [], record: { ownUids, copied: [], locked: [] } };
  for (const copy of local.filter(isApplicationAccount)) {
    const { declaredIn, host, isLocked, user } = copy;
    const name = formatAccount(copy);
    const original = originals.get(name);
    const hasOwnMark = declaredIn === "" || ownUids.includes(declaredIn ?? "");
    if (hasOwnMark || host === "%" && declared.includes(user)) continue;
    const isCopied = original !== undefined || declaredIn !== undefined ||
      record.copied.includes(name);
    if (!isCopied) continue;
    plan.record.copied.push(name);
    const mustLock = !isLocked && isWithdrawn(copy, original);
    const isLockedByAgent = isLocked && record.locked.includes(name);
    if (mustLock || isLockedByAgent) plan.record.locked.push(name);
    if (mustLock) plan.lock.push(copy);
    // An account that has come back with another password or other privileges is not this one.
    if (isLockedByAgent && sameJson(original, { ...copy, isLocked: false })) plan.unlock.push(copy);
  }
  return plan;
}

function isWithdrawn(copy: InventoryAccount, original: InventoryAccount | undefined): boolean {
  if (original === undefined || original.isLocked) return true;
  // The password of a User may have been rotated because it leaked. Any other account may have got
  // its password here on purpose.
  const isAccepted = [original.password, original.oldPassword].includes(copy.password);
  return original.declaredIn !== undefined && copy.declaredIn !== undefined && !isAccepted;
}
