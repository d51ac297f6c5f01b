// Seeds that still violate an invariant, in ascending order, with what is known about each. They
// run like all others. A seed that passes again must be removed from this list.

export const OPEN: ReadonlyMap<number, string> = new Map([
  [
    1_103_605,
    "A forced reboot leaves out an absent member, and the Cluster is then deleted and recreated on " +
    "its volumes. That loses status.recovery.restarts, so the member rejoins under reused GTIDs",
  ],
]);
