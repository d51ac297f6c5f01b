// Pure: whose data is copied, and who takes a dump.

export type GroupRow = {
  readonly host: string;
  readonly port: number;
  readonly state: string;
  readonly role: string;
  readonly version: string;
};

/**
 * A member by the view of one server: a secondary if there is one, so that the primary has no work by it. CLONE wants the
 * same version; a dump takes any. Otherwise why there is none.
 */
export function chooseDonor(rows: readonly GroupRow[], version?: string): GroupRow | string {
  const online = onlineMembers(rows);
  if (typeof online === "string") return online;
  const same = online.filter((row) => version === undefined || isSame(row.version, version));
  const secondary = same.findLast(({ role }) => role === "SECONDARY");
  return secondary ?? same[0] ??
    `the members run ${online[0]?.version}, and the server for the copy is ${version}`;
}

/** Who takes writes. */
export function choosePrimary(rows: readonly GroupRow[]): GroupRow | string {
  const online = onlineMembers(rows);
  if (typeof online === "string") return online;
  return online.find(({ role }) => role === "PRIMARY") ?? "sees no primary";
}

function onlineMembers(rows: readonly GroupRow[]): GroupRow[] | string {
  const online = rows.filter(({ state }) => state === "ONLINE");
  if (online.length === 0) return "is in no group";
  return online.length <= rows.length / 2 ? "sees no majority of its group" : online;
}

/** Distributions put their own number behind a version. */
function isSame(a: string, b: string): boolean {
  return a.split("-")[0] === b.split("-")[0];
}
