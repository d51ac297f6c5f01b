// Decrypts the keys of differing rows for a user who can log in as root.

import type { Difference } from "../../api/cluster/verification.ts";
import { KEY_SECRET_SQL, unsealKeys } from "../../mysql/verify/sealed-keys.ts";

/** Returns the only value of the result, or "" if the user may not log in or the member is down. */
export type QueryAsRoot = (member: string, sql: string) => string | Promise<string>;

/** Moves each key range into its difference's `detail`. */
export async function revealKeys(
  differences: readonly Difference[],
  query: QueryAsRoot,
): Promise<Difference[]> {
  const secrets = new Map<string, string>();
  for (const member of new Set(differences.flatMap(({ keys }) => keys?.member ?? []))) {
    secrets.set(member, await query(member, KEY_SECRET_SQL));
  }
  return await Promise.all(differences.map(async ({ keys, ...difference }) => {
    if (keys === undefined) return difference;
    const range = await unsealKeys(keys.sealed, secrets.get(keys.member) ?? "")
      .catch(() => `the keys need root's login on ${keys.member}`);
    return { ...difference, detail: `${difference.detail}: ${range}` };
  }));
}
