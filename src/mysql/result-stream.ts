// Turns the events of a running query into batches of rows, and reads only as fast as they are taken.

/** A row's values as the server sent them. */
export type RawRow = readonly (Buffer | null)[];

/** Every result has at least one batch, even that of a statement without rows. */
export type RowBatch = {
  /** The number of the result, counted from 0. */
  readonly index: number;
  readonly columns: readonly string[];
  readonly rows: RawRow[];
};

const MAX_WAITING_BYTES = 2 ** 18;
/** About the memory that a value takes in addition to its bytes. */
const VALUE_OVERHEAD_BYTES = 100;

export class ResultStream {
  #batches: RowBatch[] = [];
  #current: RowBatch = { index: -1, columns: [], rows: [] };
  #bytes = 0;
  #outcome: Error | "ended" | undefined;
  #wake: (() => void) | undefined;

  get hasEnded(): boolean {
    return this.#outcome !== undefined;
  }

  startResult(columns: readonly string[]): void {
    this.#batches.push(this.#current = { index: this.#current.index + 1, columns, rows: [] });
    this.#notify();
  }

  /** Returns false if the connection should pause. */
  addRow(row: RawRow): boolean {
    if (this.#batches.length === 0) {
      this.#batches.push(this.#current = { ...this.#current, rows: [] });
    }
    this.#current.rows.push(row);
    for (const value of row) this.#bytes += VALUE_OVERHEAD_BYTES + (value?.length ?? 0);
    this.#notify();
    return this.#bytes < MAX_WAITING_BYTES;
  }

  end(error?: Error): void {
    this.#outcome ??= error ?? "ended";
    this.#notify();
  }

  /** Returns no batches at the end. An error is thrown after the batches that precede it. */
  async take(): Promise<RowBatch[]> {
    if (this.#batches.length === 0 && !this.hasEnded) {
      await new Promise<void>((resolve) => this.#wake = resolve);
    }
    if (this.#batches.length === 0 && this.#outcome instanceof Error) throw this.#outcome;
    this.#bytes = 0;
    return this.#batches.splice(0);
  }

  #notify(): void {
    this.#wake?.();
    this.#wake = undefined;
  }
}
