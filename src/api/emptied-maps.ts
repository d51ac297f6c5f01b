// A server-side apply that removes a map's last entry stores null, and the same apply a second time
// stores {}. Both must parse alike, or the second apply would cause another rolling restart.

/** The maps of a Cluster's spec that reach its Pods, and where {} means the same as absent. */
const POD_MAPS = new RegExp(
  "^(nodeSelector|securityContext|podMetadata\\.(labels|annotations)|" +
    "resources\\.(server|agent)\\.(requests|limits)|affinity\\.\\w+Affinity)$",
);

/** A stored spec with {} in place of null for those maps. */
export function withEmptiedMaps(value: unknown, path: readonly string[] = []): unknown {
  if (value === null && POD_MAPS.test(path.join("."))) return {};
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  if (path.length >= 3) return value;
  const entries = Object.entries(value);
  return Object.fromEntries(
    entries.map(([key, field]) => [key, withEmptiedMaps(field, [...path, key])]),
  );
}
