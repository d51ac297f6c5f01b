// A Cluster's spec has maps, such as `nodeSelector`, that are copied to its Pods. This file makes
// null and {} equivalent for those maps.
//
// When a server-side apply removes a map's last entry, the API server stores the map as null. When
// the same manifest is applied again, the API server stores the map as {}. The operator must not
// see that as a spec change, or it would restart all Pods a second time.

/**
 * Matches the field paths of maps such as `nodeSelector`, which are copied from the spec to the
 * Pods. For these maps, an empty map means the same as an absent one.
 */
const POD_MAP_PATH_PATTERN = new RegExp(
  "^(nodeSelector|securityContext|podMetadata\\.(labels|annotations)|" +
    "resources\\.(server|agent)\\.(requests|limits)|affinity\\.\\w+Affinity)$",
);

/**
 * Replaces null with {} in maps such as `nodeSelector`. The API server stores an empty map as
 * either null or {}, and a change between the two must not cause a rolling restart.
 */
export function replaceNullMapsWithEmpty(value: unknown, path: readonly string[] = []): unknown {
  if (value === null && POD_MAP_PATH_PATTERN.test(path.join("."))) return {};
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  if (path.length >= 3) return value;
  const entries = Object.entries(value);
  return Object.fromEntries(
    entries.map(([key, field]) => [key, replaceNullMapsWithEmpty(field, [...path, key])]),
  );
}
