// After a change of spec.rootPasswordSecret, MySQL keeps the password of the Secret that the
// primary's Pod mounts.

import type { Pod } from "../kinds.ts";

export const ROOT_PASSWORD_VOLUME = "root-password";

export function mountedRootSecretOf(pod: Pod | undefined): string | undefined {
  return pod?.spec?.volumes?.find(({ name }) => name === ROOT_PASSWORD_VOLUME)?.secret?.secretName;
}
