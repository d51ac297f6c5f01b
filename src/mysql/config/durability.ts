// Pure: finds the user's settings with which a power failure can lose committed transactions.

import { type OptionFileSetting, variableValuesFromOptions } from "./option-file.ts";

const NOT_ONE = /^(?!(0*1|on)$)/i;

/** The values that put data at risk. An option file may give an enum's name or its index. */
const RELAXED_VALUES: Readonly<Record<string, RegExp>> = {
  innodb_doublewrite: /^(0|off|false|2|detect_only)$/i,
  innodb_flush_log_at_trx_commit: NOT_ONE,
  innodb_flush_method: /^(2|littlesync|3|nosync)$/i,
  sync_binlog: NOT_ONE,
};

export const DURABILITY_VARIABLES: readonly string[] = Object.keys(RELAXED_VALUES);

export function findRelaxedDurabilityVariables(
  options: readonly Pick<OptionFileSetting, "name" | "value">[],
): string[] {
  const values = variableValuesFromOptions(options, new Set(DURABILITY_VARIABLES));
  return [...values].filter(([name, value]) => RELAXED_VALUES[name]?.test(value))
    .map(([name]) => name);
}
