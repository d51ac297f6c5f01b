// Pure: compares two series whose values were measured in the same rounds.

export type Ratio = { readonly value: number; readonly low: number; readonly high: number };

/** Student's t for a 95 % interval, with one to five degrees of freedom. A formula is close enough for more. */
const T_VALUES = [12.71, 4.3, 3.18, 2.78, 2.57];

export const mean = (values: readonly number[]): number =>
  values.reduce((sum, one) => sum + one, 0) / values.length;

/** The geometric mean of the rounds' ratios, with its 95 % interval. Pairing cancels the machine's drift. */
export function pairedRatio(values: readonly number[], others: readonly number[]): Ratio {
  const logs = values.map((value, round) => Math.log(value / (others[round] ?? NaN)));
  const centre = mean(logs);
  const freedom = logs.length - 1;
  const error = Math.sqrt(mean(logs.map((one) => (one - centre) ** 2)) / freedom);
  const margin = error * (T_VALUES[freedom - 1] ?? 1.96 + 2.37 / freedom + 3.3 / freedom ** 2);
  return {
    value: Math.exp(centre),
    low: Math.exp(centre - margin),
    high: Math.exp(centre + margin),
  };
}

export const formatRatio = ({ high, low, value }: Ratio): string =>
  `${value.toFixed(2)} (${low.toFixed(2)}–${high.toFixed(2)})`;
