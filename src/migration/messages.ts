// Pure: builds the lists of obstacles and warnings.

/** For each kind of obstacle or warning, its instances. */
export type MessagesByKind = readonly (readonly string[])[];

export const when = (applies: boolean, message: string): string[] => applies ? [message] : [];

/** Puts one message of each kind first, so that a truncated list still shows every kind. */
export function interleave(kinds: MessagesByKind): string[] {
  const first = kinds.flatMap((kind) => kind.slice(0, 1));
  return [...new Set([...first, ...kinds.flat()])];
}
