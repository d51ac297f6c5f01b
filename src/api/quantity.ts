// The schema of Kubernetes quantities ("500m", "10Gi", 2), and their conversion to numbers. The
// numbers are only for comparisons. Objects that the operator creates keep the quantity as the user
// wrote it.

import { z } from "zod";

/** Matches a Kubernetes quantity without a sign. No field of ours needs a negative quantity. */
export const QUANTITY_PATTERN =
  "^([0-9]+(\\.[0-9]*)?|\\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][-+]?[0-9]{1,2})?$";

export const quantitySchema = z.union([
  z.int().min(0),
  z.string().max(32).regex(new RegExp(QUANTITY_PATTERN), {
    error: "must be a quantity such as 500m, 2 or 10Gi",
  }),
]).meta({ "x-kubernetes-int-or-string": true, maxLength: 32, pattern: QUANTITY_PATTERN });

const DECIMAL: Record<string, number> = {
  n: -9,
  u: -6,
  m: -3,
  k: 3,
  M: 6,
  G: 9,
  T: 12,
  P: 15,
  E: 18,
};
const BINARY = ["", "Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];

/** The value as a plain number (cores, bytes), or undefined if it is not a valid quantity. */
export function quantityValue(quantity: string | number): number | undefined {
  if (typeof quantity === "number") return quantity;
  const match = new RegExp(QUANTITY_PATTERN).exec(quantity);
  if (match === null) return undefined;
  const [, digits = "", , suffix = ""] = match;
  const binary = BINARY.indexOf(suffix);
  if (binary >= 0) return Number(digits) * 1024 ** binary;
  const exponent = DECIMAL[suffix];
  // Parse "1100e-3" as one number instead of multiplying 1100 by 0.001. Multiplication can add a
  // rounding error, and "1100m" must equal "1.1" exactly.
  return Number(digits + (exponent === undefined ? suffix : `e${exponent}`));
}

/** Formats a number of bytes with the largest binary suffix that keeps it exact, such as 768Mi. */
export function formatBinaryQuantity(bytes: number): string {
  const power = BINARY.findLastIndex((_, index) =>
    bytes >= 1024 ** index && bytes % 1024 ** index === 0
  );
  return power <= 0 ? String(bytes) : `${bytes / 1024 ** power}${BINARY[power]}`;
}
