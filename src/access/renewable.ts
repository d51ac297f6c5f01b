// A cached credential that is reloaded when it expires or is rejected. Concurrent callers share one
// reload. If a reload fails, the previous value stays in use, because it may still be valid.

import type { Clock } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";

export type ValueWithLifetime<T> = { value: T; validMs: number };

const RETRY_DELAY_MS = 10_000;

export class RenewableCredential<T extends object> {
  readonly #load: (refused: boolean) => Promise<ValueWithLifetime<T>>;
  readonly #deps: { clock: Clock; log: Logger };
  readonly #minIntervalMs: number;
  #value: T | undefined;
  #loadedAt = -Infinity;
  #validUntil = -Infinity;
  #loading: Promise<T> | undefined;
  #lastError = "";

  /**
   * `load` fetches the credential. When the server rejects a credential, it is reloaded only if
   * `minIntervalMs` has passed since the last load. A credential that is reloaded sooner would most
   * likely be rejected too.
   */
  constructor(
    load: (refused: boolean) => Promise<ValueWithLifetime<T>>,
    deps: { clock: Clock; log: Logger },
    minIntervalMs = 0,
  ) {
    this.#load = load;
    this.#deps = deps;
    this.#minIntervalMs = minIntervalMs;
  }

  /**
   * Returns the credential, and reloads it first if it has expired.
   * @throws only if no load has ever succeeded
   */
  async current(): Promise<T> {
    const fresh = this.#deps.clock.monotonic() < this.#validUntil;
    return this.#value !== undefined && fresh ? this.#value : await this.#renew(false);
  }

  /**
   * Call this after the server rejected the credential `used`. Returns a newer credential if one is
   * available, and otherwise `used`.
   */
  async renew(used: T): Promise<T> {
    const mayReload = this.#deps.clock.monotonic() - this.#loadedAt >= this.#minIntervalMs;
    return used === this.#value && mayReload ? await this.#renew(true) : this.#value ?? used;
  }

  #renew(refused: boolean): Promise<T> {
    this.#loading ??= this.#reload(refused).finally(() => {
      this.#loading = undefined;
    });
    return this.#loading;
  }

  async #reload(refused: boolean): Promise<T> {
    const { clock, log } = this.#deps;
    try {
      const { value, validMs } = await this.#load(refused);
      this.#value = value;
      this.#loadedAt = clock.monotonic();
      this.#validUntil = this.#loadedAt + validMs;
      this.#lastError = "";
      return value;
    } catch (error) {
      if (this.#value === undefined) throw error;
      this.#validUntil = clock.monotonic() + RETRY_DELAY_MS;
      const lastError = describeError(error);
      if (lastError !== this.#lastError) log.warn("credentials not renewed", { err: lastError });
      this.#lastError = lastError; // log a repeated error only once
      return this.#value;
    }
  }
}
