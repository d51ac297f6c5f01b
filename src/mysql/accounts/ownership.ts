// Recognises the accounts that were created for Users.

import { shortHash } from "../../base/hash.ts";
import { ACCOUNT_ATTRIBUTE } from "./read-accounts.ts";

const MIN_OWNERSHIP_MARK = 4_000;

/**
 * An account can change its own ATTRIBUTE, but not its PASSWORD_LOCK_TIME, which has no effect with
 * FAILED_LOGIN_ATTEMPTS 0. So that value marks a Cluster's accounts. It is 4,000 to 32,767 days.
 */
export const ownershipMarkOf = (clusterUid: string): number =>
  MIN_OWNERSHIP_MARK + parseInt(shortHash(clusterUid).slice(0, 8), 16) % 28_768;

/** The mark in a row of mysql.user. */
export const MARK_SQL =
  "IFNULL(User_attributes->>'$.Password_locking.password_lock_time_days', 0) + 0";

/** True for the row of an account that a User of any Cluster has managed. */
export const IS_USER_ACCOUNT_SQL = `Host = '%'
  AND (User_attributes->'$.metadata."${ACCOUNT_ATTRIBUTE}"' IS NOT NULL
       OR ${MARK_SQL} >= ${MIN_OWNERSHIP_MARK}
          AND User_attributes->>'$.Password_locking.failed_login_attempts' = 0)`;
