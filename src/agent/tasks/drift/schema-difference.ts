// Finds the schema objects that differ between two members that have applied the same transactions.
//
// On a busy Cluster, two members cannot be read at exactly the same GTID set. An object may
// therefore seem to differ only because a DDL statement is still replicating. To rule that out, the
// object is reread several times on both members. Before each read, the member catches up with the
// other member. The difference is real only if the object's checksums never change.

import { COMPUTED_VALUES } from "../../../mysql/ddl-effects.ts";
import {
  findDifferingKeys,
  parseSchemaObjectKey,
  type SchemaObject,
  type SchemaObjectChecksums,
  schemaObjectKey,
} from "../../../mysql/schemas.ts";

/** One of the two members that are being compared. */
export type MemberSchemaReader = {
  readonly read: (only?: readonly SchemaObject[]) => Promise<SchemaObjectChecksums>;
  /** Waits until this member has applied all transactions that the other member has now. */
  readonly catchUp: () => Promise<void>;
};

/**
 * A schema object that exists only locally ("own"), only on the peer ("peer"), or on both members
 * with different definitions ("both").
 */
export type SchemaDifference = SchemaObject & { readonly on: "own" | "peer" | "both" };

/**
 * The maximum number of schema objects named in the warning. findSchemaDifferences returns one
 * extra object, so that the warning can end with "and more".
 */
const MAX_OBJECTS_IN_MESSAGE = 5;
const MAX_OBJECTS_TO_CONFIRM = 50;
/**
 * How many times the agent rereads a schema object that differs between two members, before it
 * reports the difference. The rereads filter out objects that an application keeps creating and
 * dropping. Each reread has at least a 75% chance of seeing such an object change.
 */
const CONFIRMATION_READS = 12;

/**
 * Returns the first few schema objects that differ between two members, sorted. Each new difference
 * is read several more times, to rule out DDL that is still replicating. `pause` is awaited before
 * each of those reads. Differences in `known`, the previous result, skip the extra reads.
 * @throws if reading from either member fails
 */
export async function findSchemaDifferences(
  { own, peer }: { own: MemberSchemaReader; peer: MemberSchemaReader },
  known: readonly SchemaDifference[],
  pause: () => Promise<void>,
): Promise<SchemaDifference[]> {
  const localChecksums = await own.read();
  await peer.catchUp();
  const peerChecksums = await peer.read();
  const differing = findDifferingKeys(localChecksums, peerChecksums);
  // Computed values are always reread, or writes would keep a repaired difference alive.
  const kept = known.filter(({ kind }) => kind !== COMPUTED_VALUES).map(schemaObjectKey).filter((
    key,
  ) => differing.includes(key));
  // The loop below rereads at most MAX_OBJECTS_TO_CONFIRM objects. During a schema migration, many
  // objects differ briefly, and they could crowd out a real difference. So if there are too many
  // objects, first skip those that are still changing on the local server.
  let suspects = differing.filter((key) => !kept.includes(key));
  if (suspects.length > MAX_OBJECTS_TO_CONFIRM) {
    await own.catchUp();
    suspects = unchanged(suspects, localChecksums, await own.read());
  }
  suspects = withoutNestedObjects(suspects, kept).slice(0, MAX_OBJECTS_TO_CONFIRM);
  for (let reread = 0; reread < CONFIRMATION_READS && suspects.length > 0; reread++) {
    const objects = suspects.map(parseSchemaObjectKey);
    await pause();
    await own.catchUp();
    suspects = unchanged(suspects, localChecksums, await own.read(objects));
    await peer.catchUp();
    suspects = unchanged(suspects, peerChecksums, await peer.read(objects));
  }
  return mergeSchemaDifferences([...kept, ...suspects].map((key) => ({
    ...parseSchemaObjectKey(key),
    on: !peerChecksums.has(key) ? "own" : !localChecksums.has(key) ? "peer" : "both",
  })));
}

/** Pure: joins the results for several slices of the dictionary, and keeps the first few. */
export function mergeSchemaDifferences(
  differences: readonly SchemaDifference[],
): SchemaDifference[] {
  const byKey = new Map(differences.map((one) => [schemaObjectKey(one), one]));
  return withoutNestedObjects([...byKey.keys()].sort(), []).slice(0, MAX_OBJECTS_IN_MESSAGE + 1)
    .flatMap((key) => byKey.get(key) ?? []);
}

/** True if the warning has no room for further objects. */
export const isListFull = (differences: readonly SchemaDifference[]): boolean =>
  differences.length > MAX_OBJECTS_IN_MESSAGE;

function unchanged(
  keys: readonly string[],
  before: SchemaObjectChecksums,
  now: SchemaObjectChecksums,
): string[] {
  return keys.filter((key) => before.get(key) === now.get(key));
}

/**
 * If a whole database differs, only the database is reported, not its tables and other objects. So
 * this removes an object from `keys` if its database is listed in `keys` or in `others`.
 */
function withoutNestedObjects(keys: readonly string[], others: readonly string[]): string[] {
  const databases = new Set(
    [...keys, ...others].map(parseSchemaObjectKey).filter(({ kind }) => kind === "database")
      .map(({ schema }) => schema),
  );
  return keys.filter((key) => {
    const { kind, schema } = parseSchemaObjectKey(key);
    return kind === "database" || !databases.has(schema);
  });
}

/**
 * Builds the message of the SchemasDiffer warning. Returns undefined if no peer differs. Peers with
 * the same differences are listed together.
 */
export function describeSchemaDifferences(
  own: string,
  byPeer: ReadonlyMap<string, readonly SchemaDifference[]>,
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
    const byPlace = Map.groupBy(
      differences.slice(0, MAX_OBJECTS_IN_MESSAGE),
      ({ on }) => places[on],
    );
    const named = [...byPlace].map(([place, list]) => `${place}: ${list.map(nameOf).join(", ")}`);
    return differences.length > MAX_OBJECTS_IN_MESSAGE ? [...named, "and more"] : named;
  });
  if (clauses.length === 0) return undefined;
  return `schemas differ between members that have applied the same transactions (${
    clauses.join("; ")
  }). ` +
    "Possible causes are statements with sql_log_bin = 0, as in a dump made with " +
    "mysqldump's default options, and DDL that MySQL replicates inexactly, such as CREATE TABLE with " +
    "non-ASCII text and no primary key, or DDL under session settings " +
    "(deploy/docs/statements-to-avoid.md). Stop writing to the listed objects, and do not " +
    "delete any volume. Then follow deploy/docs/troubleshooting.md#schemasdiffer";
}

function nameOf({ kind, name, schema }: SchemaObject): string {
  return kind === "database" ? `database ${schema}` : `${kind} ${schema}.${name}`;
}
