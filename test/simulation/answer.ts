// What a simulated server can answer to a statement.

export type Row = Record<string, unknown>;

/** A refusal by the server: an answer like others. */
export class Refusal {
  readonly errno: number;
  readonly message: string;

  constructor(errno: number, message: string) {
    this.errno = errno;
    this.message = message;
  }
}

export type Answer = (rows: Row[] | Refusal) => void;
