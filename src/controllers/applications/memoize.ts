// Caches the results of a pure function of an immutable object, for as long as that object exists.

export function memoizeByIdentity<K extends object, V>(
  compute: (key: K) => V,
): (key: K) => V {
  const results = new WeakMap<K, V>();
  return (key) => results.getOrInsertComputed(key, compute);
}
