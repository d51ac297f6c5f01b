// A server-side apply that removes a map's last entry stores null, and the same apply a second time
// stores {}. Both must parse alike, or the second apply would cause another rolling restart.

/** The maps in a Cluster's spec that are copied to its Pods, and where {} is the same as absent. */
const POD_MAPS = new RegExp(
  "^(nodeSelector|securityContext|podMetadata\\.(labels|annotations)|" +
    "resources\\.(server|agent)\\.(requests|limits)|affinity\\.\\w+Affinity)$",
);

/** Replaces null by {} in the POD_MAPS of a stored spec. */
export function withEmptiedMaps(value: unknown, path: readonly string[] = []): unknown {
  if (value === null && POD_MAPS.test(path.join("."))) return {};
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  if (path.length >= 3) return value;
  const entries = Object.entries(value);
  return Object.fromEntries(
    entries.map(([key, field]) => [key, withEmptiedMaps(field, [...path, key])]),
  );
}
