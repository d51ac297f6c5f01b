// Repeats a request to a storage service while its failure is transient.

import { backoffDelay } from "../base/backoff.ts";
import type { Clock } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import { StoreError } from "./object-store.ts";
import { type BucketAddress, classifyNetworkError } from "./s3-address.ts";
import type { S3Failure, S3Response, S3ResponseOutcome } from "./s3-answer.ts";
import { CredentialsUnavailableError } from "./s3-keys.ts";

export type RetryOptions = {
  /** How long a request is retried while the storage is unreachable or busy. */
  readonly retryMs: number;
  readonly clock: Clock;
  /** If set, a warning is logged here for each retry. */
  readonly log?: Logger | undefined;
};

export type RequestAttempt = { readonly idleMs: number; readonly signal: AbortSignal };

type RetriedRequest = {
  /** Completes the sentence "cannot …". */
  readonly what: string;
  /** True if the storage may send nothing for long, as while it assembles an object's parts. */
  readonly isSlow: boolean;
  readonly send: (attempt: RequestAttempt) => Promise<S3ResponseOutcome>;
};

/**
 * How long the first attempt of a request may go without sending or receiving data. The timeout
 * doubles after each attempt that times out, so that a slow storage can still answer.
 */
const INITIAL_IDLE_TIMEOUT_MS = 10_000;
const MAX_IDLE_TIMEOUT_MS = 120_000;
const BACKOFF = { baseMs: 200, maxMs: 10_000, jitter: 1 };

/** Returns undefined if there is no such object. @throws StoreError */
export async function sendWithRetries(
  { isSlow, send, what }: RetriedRequest,
  { clock, log, retryMs }: RetryOptions,
  signal: AbortSignal,
): Promise<S3Response | undefined> {
  const end = clock.monotonic() + retryMs;
  let idleMs = isSlow ? MAX_IDLE_TIMEOUT_MS : INITIAL_IDLE_TIMEOUT_MS;
  for (let attempt = 0;; attempt++) {
    const verdict = await send({ idleMs, signal });
    if (verdict.type === "done") return verdict.answer;
    if (verdict.type === "missing") return undefined;
    const waitMs = backoffDelay(attempt, BACKOFF, () => clock.random());
    if (!verdict.isTransient || clock.monotonic() + waitMs > end) throw toStoreError(what, verdict);
    log?.warn("storage request failed, retrying", {
      request: what,
      err: verdict.seen,
      attempt: attempt + 1,
      secondsLeft: Math.round((end - clock.monotonic()) / 1000),
    });
    const isTimeout = verdict.cause instanceof Error && verdict.cause.name === "TimeoutError";
    if (isTimeout) idleMs = Math.min(2 * idleMs, MAX_IDLE_TIMEOUT_MS);
    await clock.sleep(waitMs, signal);
  }
}

/** Classifies an attempt that got no response. @throws if the credentials are missing or invalid */
export function classifyThrown(
  cause: unknown,
  address: BucketAddress,
  signal: AbortSignal,
): S3Failure {
  signal.throwIfAborted();
  if (cause instanceof CredentialsUnavailableError) {
    return { type: "failed", isTransient: true, seen: cause.message, remedy: cause.remedy };
  }
  if (cause instanceof StoreError) throw cause;
  const seen = describeError(cause);
  return { type: "failed", seen, cause, ...classifyNetworkError(seen, address) };
}

export function toStoreError(
  what: string,
  failure: Pick<S3Failure, "cause" | "remedy" | "seen"> & Partial<S3Failure>,
): StoreError {
  const { cause, remedy = "check the storage's documentation for this error", seen } = failure;
  const error = new StoreError(`cannot ${what}: ${seen}; ${remedy}`, { cause });
  error.isTransient = failure.isTransient ?? false;
  return error;
}
