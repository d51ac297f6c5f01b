// Pure: the flow control quota for a member that asks for a write limit. It is never persisted, so
// it ends with mysqld, and a restarted agent recognises it by that.

import type { Finding } from "../../../api/agent/findings.ts";
import { AGENT_USER } from "../../../api/names.ts";
import type { VariableWithOrigin } from "../../../mysql/config/variable-origins.ts";

/** `quota` is in transactions a second. */
export type WriteLimitRequest = { readonly pod: string; readonly quota: number };

export type VariablesByName = ReadonlyMap<
  string,
  Pick<VariableWithOrigin, "setBy" | "value"> & { readonly persisted?: string | undefined }
>;

type QuotaPlan = { readonly value?: number; readonly findings: readonly Finding[] };

const PREFIX = "group_replication_flow_control_";
export const QUOTA_VARIABLE: string = `${PREFIX}max_quota`;

/** `inSpec` is flowControl.maxQuota. The plan has no value if the request does not apply. */
export function planRequestedQuota(
  { pod, quota }: WriteLimitRequest,
  inSpec: number | undefined,
  variables: VariablesByName,
): QuotaPlan {
  const numberOf = (name: string): number => Number(variables.get(PREFIX + name)?.value ?? 0);
  const refuse = (cause: string, remedy: string): QuotaPlan => ({
    findings: [{
      reason: "SettingOverridden",
      message: `writes cannot be limited for ${pod} to catch up, because ${cause}. ` +
        `Run on this member: SET PERSIST ${remedy}`,
    }],
  });
  if (variables.get(`${PREFIX}mode`)?.value === "DISABLED") {
    return refuse("flow control is disabled", `${PREFIX}mode = 'QUOTA'`);
  }
  const seconds = numberOf("period") || 1;
  // MySQL rejects a maximum below either minimum.
  const value = Math.max(quota * seconds, numberOf("min_quota"), numberOf("min_recovery_quota"));
  const isManual = (variables.get(QUOTA_VARIABLE)?.setBy || AGENT_USER) !== AGENT_USER;
  const fixed = inSpec ?? (isManual ? numberOf("max_quota") : 0);
  if (fixed > 0 && fixed <= value) return { findings: [] };
  if (fixed > 0 && inSpec === undefined) {
    return refuse("an administrator has set a higher quota", `${QUOTA_VARIABLE} = 0`);
  }
  const running = numberOf("max_quota");
  const message = `writes are limited to ${Math.round(running / seconds)} transactions a second ` +
    `until ${pod} has caught up. To keep the full rate instead, set ` +
    "spec.groupReplication.flowControl.limitForCatchUp to false";
  const isInEffect = running > 0 && running !== fixed;
  return { value, findings: isInEffect ? [{ reason: "WritesLimited", message }] : [] };
}

/** The quota without a limit of the agent's. Undefined if the agent has not set the variable. */
export function deriveLastingQuota(variables: VariablesByName): number | undefined {
  const { persisted = 0, setBy } = variables.get(QUOTA_VARIABLE) ?? {};
  return setBy === AGENT_USER ? Number(persisted) : undefined;
}
