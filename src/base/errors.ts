// Error classes and helpers. The class of an error says how the caller should react, so match
// errors by class or `code`, never by message. Rethrow an AbortError unchanged. An error message
// should name the object, the operation and the observed result.

import { inspect } from "node:util";
import { redact } from "./secret.ts";

/** A failure that no retry can fix: the user must change something first. */
export class TerminalError extends Error {
  override readonly name = "TerminalError";
  readonly code = "TERMINAL";
}

/** The Pod's mounted configuration is out of date. A new Pod may get the current version. */
export class StaleConfigError extends Error {
  override readonly name = "StaleConfigError";
  readonly code = "STALE_CONFIG";
}

/** The member must not start on the data of its volume. */
export class ForeignVolumeError extends Error {
  override readonly name = "ForeignVolumeError";
  readonly code = "FOREIGN_VOLUME";
}

/** Formats an error and its causes as one line, with credentials redacted. */
export function describeError(error: unknown): string {
  const parts: string[] = [];
  let current = error;
  // The depth limit guards against a circular chain of causes.
  for (let depth = 0; current !== undefined && current !== null && depth < 8; depth++) {
    if (!(current instanceof Error)) {
      parts.push(typeof current === "object" ? inspect(current) : String(current));
      break;
    }
    const text = messageOf(current);
    if (!parts.some((part) => part.includes(text))) parts.push(text);
    current = current.cause ?? (current instanceof AggregateError ? current.errors[0] : undefined);
  }
  return redact(parts.join(": ").replace(/\s*\n\s*/g, " "));
}

/** The error's code, such as "ENOENT", or "" if it has none. */
export function codeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : "";
}

function messageOf(error: Error): string {
  return error.message || codeOf(error) || error.name;
}

/**
 * True if the error indicates a bug in this program. An AbortError or an error with a `code`
 * property is an expected failure, not a bug.
 */
export function isProgrammingError(error: unknown): boolean {
  return !(error instanceof Error && ("code" in error || isAbortError(error)));
}

/** Log fields for an error: its description, and its stack if it is a programming error. */
export function errorLogFields(error: unknown): { err: string; stack?: string | undefined } {
  const bug = isProgrammingError(error) && error instanceof Error;
  return { err: describeError(error), ...(bug && { stack: error.stack }) };
}

/**
 * Call this in the default branch of a switch over a union type. The compiler then reports an error
 * if a case is missing.
 */
export function assertNever(value: never): never {
  throw new Error(`unexpected value: ${JSON.stringify(value)}`);
}

/**
 * Returns true for an AbortError, which means that an operation was cancelled. It comes from
 * createAbortError(), or from AbortController.abort() without an argument.
 */
export function isAbortError(error: unknown): boolean {
  return error instanceof Error && error.name === "AbortError";
}

/** Creates an AbortError with a message, to pass to AbortController.abort(). */
export function createAbortError(message: string): Error {
  return new DOMException(message, "AbortError");
}

/**
 * A catch() handler that returns undefined for a missing path (ENOENT) and rethrows other errors.
 */
export function ignoreNotFound(error: unknown): undefined {
  if (codeOf(error) === "ENOENT") return undefined;
  throw error;
}

/** True if a file system is full or read-only, or denies the access. */
export function isUnwritable(error: unknown): boolean {
  return ["ENOSPC", "EDQUOT", "EROFS", "EACCES"].includes(codeOf(error));
}
