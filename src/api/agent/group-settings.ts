// How an agent tells the operator that spec.groupReplication is in effect.

import { shortHash } from "../../base/hash.ts";
import type { ClusterSpec } from "../cluster/cluster.ts";

/** Identifies the fields of spec.groupReplication that an agent applies at run time. */
export function hashLiveGroupSettings(group: ClusterSpec["groupReplication"]): string {
  const {
    autoRejoinTries,
    consistency,
    expelTimeoutSeconds,
    flowControl,
    messageCacheSize,
    transactionSizeLimit,
  } = group;
  return shortHash(
    [
      autoRejoinTries,
      consistency,
      expelTimeoutSeconds,
      flowControl?.maxQuota,
      messageCacheSize,
      transactionSizeLimit,
    ].join(),
  );
}
