// Pure: collects what a load changes or cannot do, with the first place of each kind.

/** How a rule reports on the statement that it rewrites. */
export type Reporter = {
  readonly note: (change: string) => void;
  readonly refuse: (obstacle: string) => void;
};

const MAX_LISTED = 100;

export class Tally {
  readonly #entries = new Map<string, { readonly place: string; count: number }>();
  #unlisted = 0;

  add(text: string, place: string): void {
    const seen = this.#entries.get(text);
    if (seen !== undefined) seen.count++;
    else if (this.#entries.size < MAX_LISTED) this.#entries.set(text, { place, count: 1 });
    else this.#unlisted++;
  }

  /** One sentence for each kind. */
  describe(): string[] {
    const lines = [...this.#entries].map(([text, { count, place }]) =>
      `${text} (${count === 1 ? "" : `${count} times, first on `}${place}).`
    );
    return this.#unlisted === 0 ? lines : [...lines, `${this.#unlisted} more are not listed.`];
  }
}

const MAX_NAMES = 10;

export function describeNames(names: readonly string[]): string {
  const more = names.length > MAX_NAMES ? ` and ${names.length - MAX_NAMES} more` : "";
  return names.slice(0, MAX_NAMES).join(", ") + more;
}
