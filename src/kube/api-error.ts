// Error responses of the API server. They are classified by reason rather than by HTTP status,
// because one status covers several reasons (409 is both Conflict and AlreadyExists).

import { parseJson } from "../base/json.ts";
import type { Status } from "./object.ts";

type ErrorResponse = { status: Status; retryAfterMs?: number | undefined };

/** A response other than 2xx. The message has the request, the status and the server's message. */
export class ApiError extends Error {
  override readonly name = "ApiError";
  readonly code = "KUBE_API";
  readonly httpStatus: number;
  readonly reason: string;
  readonly status: Status;
  readonly retryAfterMs: number | undefined; // the delay that the server asks for before a retry

  constructor(what: string, httpStatus: number, { status, retryAfterMs }: ErrorResponse) {
    const reason = status.reason || REASONS[httpStatus] || "Unknown";
    const detail = fieldOwners(status) || status.message;
    super(`${what}: ${httpStatus} ${reason}${detail ? `: ${detail}` : ""}`);
    this.httpStatus = httpStatus;
    this.reason = reason;
    this.status = status;
    const seconds = status.details?.retryAfterSeconds;
    this.retryAfterMs = retryAfterMs ?? (seconds ? seconds * 1000 : undefined);
  }
}

/**
 * For a server-side apply conflict, returns a text that lists each conflicting field and its field
 * manager. Returns "" for any other error.
 */
function fieldOwners({ details }: Status): string {
  const causes = details?.causes?.filter(({ reason }) => reason === "FieldManagerConflict") ?? [];
  // A cause's message looks like: conflict with "kubectl-edit" using apps/v1
  return causes.map(({ field, message }) =>
    `${field} is owned by ${message?.replace(/^conflict with /, "")}`
  ).join(", ");
}

// Maps an HTTP status code to a Kubernetes error reason. Used if the response body is not a Status
// object, for example because it comes from a proxy or load balancer.
const REASONS: Record<number, string> = {
  401: "Unauthorized",
  403: "Forbidden",
  410: "Gone",
  429: "TooManyRequests",
  503: "ServiceUnavailable",
};

const MAX_MESSAGE_LENGTH = 2048;

/**
 * Parses an error response's body. A body that is not a Status object, such as a proxy's HTML page,
 * is returned as the Status's `message`.
 */
export function parseApiErrorStatus(body: string): Status {
  const parsed = parseJson(body) as Status | null | undefined;
  return parsed?.kind === "Status" ? parsed : { message: body.slice(0, MAX_MESSAGE_LENGTH).trim() };
}

const is = (error: unknown, reason: string): error is ApiError =>
  error instanceof ApiError && error.reason === reason;
export const isConflict = (error: unknown): boolean => is(error, "Conflict");
export const isAlreadyExists = (error: unknown): boolean => is(error, "AlreadyExists");
export const isForbidden = (error: unknown): boolean => is(error, "Forbidden");
/** True if a permission is missing, or an admission policy or webhook has denied the request. */
export const isRefused = (error: unknown): boolean =>
  error instanceof ApiError && [400, 403, 422].includes(error.httpStatus);
/** True if the server is overloaded, or a PodDisruptionBudget currently forbids an eviction. */
export const isTooManyRequests = (error: unknown): boolean => is(error, "TooManyRequests");
/**
 * True if the error says that the object does not exist. False if the API server does not know the
 * object's kind, for example because its CRD is not installed.
 */
export const isNotFound = (error: unknown): boolean =>
  is(error, "NotFound") && error.status.details?.name !== undefined;
/**
 * True if the error says that the API server does not serve the requested kind. Unlike the 404 for
 * a missing object, this 404 has no object name in its details.
 */
export const isUnknownKindError = (error: unknown): boolean =>
  error instanceof ApiError && error.httpStatus === 404 && !isNotFound(error);
