// Finds the objects in which two members differ although both have applied the same transactions.
//
// On a busy Cluster two members are never read at the same GTID set, so a difference between two readings is only a
// suspicion. It is confirmed by reading the suspects on each member in turn, each time after that member has applied all
// that the other had at its reading. Replicated DDL then shows as a change on one of them; a real difference stays.

import { type Checksums, keyOf, objectOf, type SchemaObject } from "../../../mysql/schemas.ts";

/** One member, for one comparison. */
export type Side = {
  readonly read: (only?: readonly SchemaObject[]) => Promise<Checksums>;
  /** Waits until it has applied all that the other member has now. */
  readonly catchUp: () => Promise<void>;
};

export type Difference = SchemaObject & { readonly on: "own" | "peer" | "both" };

/** As many as a message names, and one to say that there are more. */
const MOST_NAMED = 5;
const MOST_SUSPECTS = 50;
/** An object that is created and dropped in a loop passes one turn with a chance of at most 1 in 4. */
const TURNS = 12;

/**
 * The first confirmed differences, sorted. `known` is the last result: those count until they are seen equal.
 * `pause` runs between two turns. @throws what the sides throw
 */
export async function findDifferences(
  { own, peer }: { own: Side; peer: Side },
  known: readonly Difference[],
  pause: () => Promise<void>,
): Promise<Difference[]> {
  const mine = await own.read();
  await peer.catchUp();
  const theirs = await peer.read();
  const differing = [...new Set([...mine.keys(), ...theirs.keys()])]
    .filter((key) => mine.get(key) !== theirs.get(key)).sort();
  const kept = known.map(keyOf).filter((key) => differing.includes(key));
  // A second complete reading drops what a running migration has changed, which could crowd out a real difference.
  let suspects = differing.filter((key) => !kept.includes(key));
  if (suspects.length > MOST_SUSPECTS) {
    await own.catchUp();
    suspects = unchanged(suspects, mine, await own.read());
  }
  suspects = outermost(suspects, kept).slice(0, MOST_SUSPECTS);
  for (let turn = 0; turn < TURNS && suspects.length > 0; turn++) {
    const objects = suspects.map(objectOf);
    await pause();
    await own.catchUp();
    suspects = unchanged(suspects, mine, await own.read(objects));
    await peer.catchUp();
    suspects = unchanged(suspects, theirs, await peer.read(objects));
  }
  return outermost([...kept, ...suspects].sort(), []).slice(0, MOST_NAMED + 1).map((key) => ({
    ...objectOf(key),
    on: !theirs.has(key) ? "own" : !mine.has(key) ? "peer" : "both",
  }));
}

function unchanged(keys: readonly string[], before: Checksums, now: Checksums): string[] {
  return keys.filter((key) => before.get(key) === now.get(key));
}

/** Without the contents of a database that is itself among `keys` or `others`. */
function outermost(keys: readonly string[], others: readonly string[]): string[] {
  const databases = new Set(
    [...keys, ...others].map(objectOf).filter(({ kind }) => kind === "database")
      .map(({ schema }) => schema),
  );
  return keys.filter((key) => {
    const { kind, schema } = objectOf(key);
    return kind === "database" || !databases.has(schema);
  });
}

/** The message of the finding; undefined if no peer differs. Peers with the same differences share a clause. */
export function describeDifferences(
  own: string,
  byPeer: ReadonlyMap<string, readonly Difference[]>,
): string | undefined {
  const groups = Map.groupBy(
    [...byPeer.keys()].sort().filter((peer) => byPeer.get(peer)?.length !== 0),
    (peer) => JSON.stringify(byPeer.get(peer)),
  );
  const clauses = [...groups.values()].flatMap((peers) => {
    const differences = byPeer.get(peers[0] ?? "") ?? [];
    const others = peers.join(", ");
    const places = {
      own: `on ${own} but not on ${others}`,
      peer: `on ${others} but not on ${own}`,
      both: `defined differently on ${own} and on ${others}`,
    };
    const byPlace = Map.groupBy(differences.slice(0, MOST_NAMED), ({ on }) => places[on]);
    const named = [...byPlace].map(([place, list]) => `${place}: ${list.map(nameOf).join(", ")}`);
    return differences.length > MOST_NAMED ? [...named, "and more"] : named;
  });
  if (clauses.length === 0) return undefined;
  return `schemas differ between members that have applied the same transactions (${
    clauses.join("; ")
  }). ` +
    "Statements ran with sql_log_bin = 0, as those of a default mysqldump do. Stop writing to these objects and keep " +
    "every volume. Dump them from the member that has them (mysqldump --single-transaction " +
    "--routines --events --set-gtid-purged=OFF --databases NAME) and load that dump through the primary; see deploy/import.md";
}

function nameOf({ kind, name, schema }: SchemaObject): string {
  return kind === "database" ? `database ${schema}` : `${kind} ${schema}.${name}`;
}
