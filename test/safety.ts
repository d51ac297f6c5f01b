// Marks safety assertions: no acknowledged row is lost, there are never two primaries, a restore is
// exact. The runner never gives a second try to a file in which one of them failed.

const MARK = "[safety]";

/**
 * The title of a safety assertion: `t.same(lost, [], safety("no row is lost"))`. As the title of a
 * subtest it covers every failure inside, including exceptions and waits that time out.
 */
export function safety(title: string): string {
  return `${MARK} ${title}`;
}

/** True if this TAP output has a failed assertion or subtest whose title comes from safety(). */
export function hasSafetyFailure(tap: string): boolean {
  return tap.split("\n").some((line) => /^ *not ok\b/.test(line) && line.includes(MARK));
}
