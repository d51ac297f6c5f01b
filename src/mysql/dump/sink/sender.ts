// Sends statements to the server, and collects their warnings. Small statements go in batches,
// because a round trip from the user's machine can take longer than a hundred of them.
//
// Only one batch is under way at a time. No input can therefore pile up in a tunnel, and nothing runs
// after the first error.

import { type Session, SqlError } from "../../session.ts";
import { DumpError } from "../error.ts";
import { describeServerError } from "../remedies.ts";
import type { Statement } from "../rewrite/rewriter.ts";

export type OnWarning = (code: number, message: string, statement: Statement) => void;
type Entry = { readonly text: string; readonly statement: Statement };

const MAX_BATCH_BYTES = 2 ** 21;
const MAX_BATCH_ENTRIES = 500;
const SHOW_WARNINGS = "SHOW WARNINGS LIMIT 65535";
/** A statement may end in a line comment. */
const SEPARATOR = "\n;";
/** These statements have exactly one result, so an error can be traced to its statement. */
const BATCHED =
  /^(\/\*![3-5]\d{4} )?(INSERT|REPLACE|UPDATE|DELETE|SET|(UN)?LOCK|START|BEGIN|COMMIT|DROP)\b/i;
const CHANGES_ROWS = /^(INSERT|REPLACE|UPDATE|DELETE|CALL|EXECUTE|WITH|(CREATE|ALTER) TABLE)$/;

export class Sender {
  readonly #session: Session;
  readonly #maxBytes: number;
  readonly #onWarning: OnWarning;
  #batch: Entry[] = [];
  #bytes = 0;
  /** The last statement, if its warnings have not been requested yet. */
  #unexamined: Statement | undefined;
  #running: Promise<void> = Promise.resolve();

  constructor(session: Session, maxAllowedPacket: number, onWarning: OnWarning) {
    this.#session = session;
    this.#maxBytes = Math.min(MAX_BATCH_BYTES, maxAllowedPacket / 2);
    this.#onWarning = onWarning;
  }

  /** Queues a statement. @throws DumpError if an earlier one has failed */
  async send(statement: Statement): Promise<void> {
    const { action, sql: { text } } = statement;
    // SHOW WARNINGS would reset this function.
    if (/\bROW_COUNT\s*\(/i.test(text.slice(0, 1024))) this.#unexamined = undefined;
    this.#requestWarnings();
    const isAlone = text.length > this.#maxBytes || !BATCHED.test(text);
    const isFull = this.#bytes + text.length > this.#maxBytes ||
      this.#batch.length >= MAX_BATCH_ENTRIES;
    if (isAlone || isFull) await this.#startBatch();
    this.#add({ text, statement });
    if (CHANGES_ROWS.test(action)) this.#unexamined = statement;
    if (isAlone) await this.#startBatch();
  }

  /** Waits until all queued statements have run. @throws DumpError, once for each failure */
  async finish(): Promise<void> {
    this.#requestWarnings();
    await this.#startBatch();
    await this.#startBatch();
  }

  #add(entry: Entry): void {
    this.#batch.push(entry);
    this.#bytes += entry.text.length + SEPARATOR.length;
  }

  #requestWarnings(): void {
    if (this.#unexamined) this.#add({ text: SHOW_WARNINGS, statement: this.#unexamined });
    this.#unexamined = undefined;
  }

  async #startBatch(): Promise<void> {
    const [batch, previous] = [this.#batch, this.#running];
    [this.#batch, this.#bytes, this.#running] = [[], 0, Promise.resolve()];
    await previous;
    if (batch.length === 0) return;
    this.#running = this.#run(batch);
    this.#running.catch(() => {}); // the error is thrown where the promise is awaited
  }

  async #run(batch: readonly Entry[]): Promise<void> {
    let finished = 0;
    try {
      const sql = batch.map(({ text }) => text).join(SEPARATOR);
      for await (const { index, rows } of this.#session.stream(sql)) {
        finished = index + 1;
        const entry = batch[index];
        if (entry?.text !== SHOW_WARNINGS) continue;
        for (const [, code, text] of rows) {
          this.#onWarning(Number(code), String(text), entry.statement);
        }
      }
    } catch (error) {
      if (!(error instanceof SqlError)) throw error;
      const failed = batch[finished] ?? batch.at(-1);
      const { key = ".", place } = failed?.statement ?? {};
      const object = key.endsWith(".") ? "" : ` (in ${key})`;
      throw new DumpError(describeServerError(error) + object, place, error.errno);
    }
  }
}
