// The simulated network. A connection needs both directions, and a powered-off machine has none.

export class Network {
  /** By the place that it comes from and the one that it goes to: how many drop it. */
  readonly #cuts = new Map<string, Map<string, number>>();
  readonly #off = new Set<string>();
  readonly #filters = new Set<{ readonly from: string; readonly to: string }>();
  /** Connections between members from an earlier generation are silently gone. */
  generation = 0;

  /** Whether a new connection can be opened in this direction. */
  dials(from: string, to: string): boolean {
    for (const one of this.#filters) if (one.from === from && one.to === to) return false;
    return this.connects(from, to);
  }

  /** Drops new connections in one direction, as a NetworkPolicy does, until the result is called. */
  filter(from: string, to: string): () => void {
    const filter = { from, to };
    this.#filters.add(filter);
    return () => void this.#filters.delete(filter);
  }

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
