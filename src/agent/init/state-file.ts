// A small JSON record in one of the Pod's volumes, which outlives the agent's process.

import { existsSync, readFileSync } from "node:fs";
import { readFile, rm } from "node:fs/promises";
import type { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { replaceFile } from "./files.ts";

export class StateFile<T> {
  readonly #path: string;
  readonly #schema: z.ZodType<T>;
  readonly #mode: number;

  constructor(path: string, schema: z.ZodType<T>, mode = 0o644) {
    this.#path = path;
    this.#schema = schema;
    this.#mode = mode;
  }

  /**
   * Returns undefined if the file is missing or damaged, so that it cannot keep the agent from starting.
   * @throws if the file cannot be read
   */
  async read(): Promise<T | undefined> {
    return existsSync(this.#path) ? this.#parse(await readFile(this.#path, "utf8")) : undefined;
  }

  /** Like `read`. Use it only on a memory-backed volume, because a stalled disk would stop the agent. */
  readSync(): T | undefined {
    return existsSync(this.#path) ? this.#parse(readFileSync(this.#path, "utf8")) : undefined;
  }

  /** Replaces the record atomically, so that a crash or power failure leaves the old or the new one. */
  write(record: T): Promise<void> {
    return replaceFile(this.#path, JSON.stringify(record), this.#mode, { flush: true });
  }

  remove(): Promise<void> {
    return rm(this.#path, { force: true });
  }

  #parse(text: string): T | undefined {
    return this.#schema.safeParse(parseJson(text)).data;
  }
}
