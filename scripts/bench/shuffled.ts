// A random order for the turns of a round, so that no position favours one candidate.

import { randomInt } from "node:crypto";

export function shuffled<T>(items: readonly T[]): T[] {
  const waiting = [...items];
  return items.flatMap(() => waiting.splice(randomInt(waiting.length), 1));
}
