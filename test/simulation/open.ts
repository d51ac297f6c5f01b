// Seeds that still violate an invariant, in ascending order, with what is known about each. They
// run like all others. A seed that passes again must be removed from this list.

export const OPEN: ReadonlyMap<number, string> = new Map([
  [
    360_512,
    "Several primaries, all lost, and an approved restart without the transactions of one: the new group has given their " +
    "numbers to others before MySQL Shell compares, and it takes that member in with rows of its own",
  ],
]);
