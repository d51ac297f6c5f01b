// Tells apart the reasons for which admission control refuses a write.
//
// Kubernetes' built-in admission plugins all answer 403 Forbidden and set no field that names them,
// so this file has to read their messages. An unknown message counts as an ordinary refusal.

import { ApiError } from "../../kube/api-error.ts";

export type Amounts = Readonly<Record<string, string>>;

/** The resources for which a request exceeds a ResourceQuota. */
export type ExceededQuota = {
  readonly name: string;
  readonly requested: Amounts;
  readonly used: Amounts;
  readonly hard: Amounts;
};

const EXCEEDED_QUOTA =
  /is forbidden: exceeded quota: (\S+), requested: (\S+), used: (\S*), limited: (\S+)$/;
const FIXED_SIZE_CLASS = "the storageclass that provisions the pvc must support resize";

export function parseExceededQuota(error: unknown): ExceededQuota | undefined {
  if (!(error instanceof ApiError) || error.httpStatus !== 403) return undefined;
  const [, name, requested = "", used = "", hard = ""] =
    EXCEEDED_QUOTA.exec(error.status.message ?? "") ?? [];
  if (name === undefined) return undefined;
  return {
    name,
    requested: parseAmounts(requested),
    used: parseAmounts(used),
    hard: parseAmounts(hard),
  };
}

function parseAmounts(list: string): Amounts {
  return Object.fromEntries(list.split(",").filter(Boolean).map((pair) => pair.split("=")));
}

/** What would make Kubernetes accept a write that has failed. Undefined if it was not refused. */
export function describeWayPastRefusal(error: unknown): string | undefined {
  if (!(error instanceof ApiError) || ![400, 403, 422].includes(error.httpStatus)) return undefined;
  const quota = parseExceededQuota(error);
  if (quota !== undefined) return `raise ResourceQuota ${quota.name}`;
  return error.status.message?.includes(FIXED_SIZE_CLASS)
    ? "volume expansion requires allowVolumeExpansion in the StorageClass: enable it"
    : "remove that obstacle";
}
