// The simulated network. A connection needs both directions, and a powered-off machine has none.

export class Network {
  /** By the place that it comes from and the one that it goes to: how many drop it. */
  readonly #cuts = new Map<string, Map<string, number>>();
  readonly #off = new Set<string>();

  /** Whether a connection between two places works. */
  connects(a: string, b: string): boolean {
    if (this.#off.size > 0 && (this.#off.has(a) || this.#off.has(b))) return false;
    return this.#cuts.size === 0 || a === b || !this.#isCut(a, b) && !this.#isCut(b, a);
  }

  #isCut(from: string, to: string): boolean {
    return this.#cuts.get(from)?.has(to) === true;
  }

  /** Drops what goes from one place to the other, until the returned function is called. */
  cut(from: string, to: string): () => void {
    const cuts = this.#cuts.get(from) ?? new Map<string, number>();
    this.#cuts.set(from, cuts.set(to, (cuts.get(to) ?? 0) + 1));
    return () => {
      const left = (cuts.get(to) ?? 1) - 1;
      if (left > 0) cuts.set(to, left);
      else cuts.delete(to);
    };
  }

  switchOff(place: string): void {
    this.#off.add(place);
  }

  switchOn(place: string): void {
    this.#off.delete(place);
  }
}
