// Seeds that still violate an invariant, in ascending order, with what is known about each. They
// run like all others. A seed that passes again must be removed from this list.

export const OPEN: ReadonlyMap<number, string> = new Map();
