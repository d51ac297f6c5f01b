// Pure: classifies an HTTP response as the valid result of an S3 call, a missing object, or a
// transient or permanent failure. The status code alone is not enough: a proxy in front of the
// storage sends its own 200 and 404, and S3 can send an error inside a 200.

import type { UploadBody } from "./object-store.ts";
import { findListingProblem, findXmlElementText, rootElementName } from "./s3-xml.ts";

export type S3Request = {
  readonly method: "GET" | "PUT" | "POST" | "DELETE";
  /** The object's key, or "" for a listing. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  /** The byte range to read, as inclusive offsets. */
  readonly range?: { readonly first: number; readonly last: number };
  readonly body?: UploadBody;
};

export type S3Response = {
  readonly status: number;
  /** Header names are in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Buffer;
};

export type S3Failure = {
  readonly type: "failed";
  readonly isTransient: boolean;
  /** What went wrong, for the error message. */
  readonly seen: string;
  readonly remedy: string | undefined;
  /**
   * True if the object may be missing, but the response does not prove it. This applies to a 404
   * without an S3 error code, which may come from a proxy instead of the storage.
   */
  readonly mayBeMissing?: boolean;
  readonly cause?: unknown;
};

/** What a response means: success, a missing object or a failure. */
export type S3ResponseOutcome =
  | { readonly type: "done"; readonly answer: S3Response }
  | { readonly type: "missing" }
  | S3Failure;

/** The HTTP status for a requested byte range that begins after the end of the object. */
export const RANGE_NOT_SATISFIABLE = 416;

const TRANSIENT_STATUSES = new Set([408, 425, 429]);
const NOT_IMPLEMENTED = 501;
/**
 * S3 error codes that are retried regardless of the HTTP status. The checksum errors among them
 * mean that the request body was damaged in transit.
 */
const TRANSIENT_CODES = new Set([
  "BadDigest",
  "ConditionalRequestConflict",
  "IDPCommunicationError",
  "IncompleteBody",
  "InternalError",
  "KMS.DependencyTimeoutException",
  "KMS.KMSInternalException",
  "KMS.KeyUnavailableException",
  "OperationAborted",
  "PriorRequestNotComplete",
  "RequestLimitExceeded",
  "RequestTimeout",
  "RequestTimeoutException",
  "ServiceUnavailable",
  "SlowDown",
  "XAmzContentSHA256Mismatch",
]);

/**
 * True if retrying a request to S3 or AWS STS may succeed after this HTTP status and error code.
 */
export function isTransientS3Error(status: number, code: string): boolean {
  if (TRANSIENT_CODES.has(code) || /Throttl|TooManyRequests/.test(code)) return true;
  return TRANSIENT_STATUSES.has(status) || status >= 500 && status !== NOT_IMPLEMENTED;
}

const REMEDIES: Readonly<Record<string, string>> = {
  NoSuchBucket: "create the bucket, or correct its name",
  NoSuchUpload: "another process has aborted the upload: try again",
  InvalidAccessKeyId: "correct accessKey in the credentials' Secret",
  SignatureDoesNotMatch: "correct secretKey in the credentials' Secret",
  AccessDenied: "allow these credentials to get, put, delete and list objects in the bucket",
  InvalidObjectState: "the object is in an offline storage class: restore it there, and try again",
  ExpiredToken: "renew the credentials' Secret",
  RequestTimeTooSkewed: "synchronise the node's clock",
  AuthorizationHeaderMalformed: "set the field region to the bucket's region",
  PermanentRedirect: "set the fields region and endpoint to the bucket's region and endpoint",
};
const NOT_S3_REMEDY = "check that the endpoint is the S3 API, and check any proxy in front of it";
const BUCKET_IN_ENDPOINT_REMEDY =
  "the endpoint must not contain the bucket or a folder: put the bucket's name in the field bucket and the folder in the field prefix";

export function classifyS3Response(call: S3Request, answer: S3Response): S3ResponseOutcome {
  const { body, status } = answer;
  if (status === RANGE_NOT_SATISFIABLE && call.range !== undefined) return { type: "done", answer };
  const isObject = call.method === "GET" && call.key !== "";
  if (status >= 300 || !isObject && rootElementName(String(body)) === "Error") {
    return classifyErrorResponse(call, answer);
  }
  const problem = isObject ? objectProblem(call, answer) : resultProblem(call, answer);
  if (problem === undefined) return { type: "done", answer };
  const remedy = call.key === "" ? listingRemedy(String(body)) : NOT_S3_REMEDY;
  return { type: "failed", isTransient: true, seen: `${status}, but ${problem}`, remedy };
}

function classifyErrorResponse(
  { key, method, query }: S3Request,
  { body, status }: S3Response,
): S3ResponseOutcome {
  const text = body.toString();
  const code = findXmlElementText(text, "Code");
  const isUpload = query?.["uploadId"] !== undefined;
  const canBeMissing = status === 404 && key !== "" && (method === "GET" || method === "DELETE");
  if (canBeMissing && (code === "NoSuchKey" || isUpload && code === "NoSuchUpload")) {
    return { type: "missing" };
  }
  if (code === "") {
    return {
      type: "failed",
      // A 404 without an S3 error code is retried, because an ingress in front of the storage
      // returns 404 while its route or backend is being replaced.
      isTransient: status === 404 || status < 300 || isTransientS3Error(status, code),
      seen: `${status} ${excerpt(text)}`.trim(),
      remedy: status === 404 ? NOT_S3_REMEDY : undefined,
      mayBeMissing: canBeMissing && !isUpload,
    };
  }
  // If a listing fails with NoSuchKey, the storage has mistaken the bucket's name for an object
  // key. This happens when the endpoint already contains a bucket or folder.
  const isMisaddressed = key === "" && code === "NoSuchKey";
  return {
    type: "failed",
    isTransient: isTransientS3Error(status, code),
    seen: `${status} ${code} ${findXmlElementText(text, "Message").slice(0, 200)}`.trim(),
    remedy: isMisaddressed ? BUCKET_IN_ENDPOINT_REMEDY : REMEDIES[code],
  };
}

/**
 * Returns the start of a response body, such as a proxy's HTML error page, as one line of plain
 * text.
 */
function excerpt(page: string): string {
  return page.slice(0, 1000).replace(/<[^>]*>?|[^ -~]/g, " ").replace(/ +/g, " ").trim()
    .slice(0, 80);
}

function listingRemedy(text: string): string {
  if (rootElementName(text) === "ListAllMyBucketsResult") return "set forcePathStyle: true";
  return rootElementName(text).startsWith("List")
    ? NOT_S3_REMEDY
    : `${NOT_S3_REMEDY}; ${BUCKET_IN_ENDPOINT_REMEDY}`;
}

const isHtmlPage = ({ headers }: S3Response): boolean =>
  /^text\/html/i.test(headers["content-type"] ?? "");
/**
 * Every S3-compatible service sends at least one of these headers when it returns an object. A
 * response without any of them did not come from the storage.
 */
const OBJECT_HEADERS = ["etag", "last-modified", "x-amz-request-id"];

export function objectProblem({ range }: S3Request, answer: S3Response): string | undefined {
  const { body, headers, status } = answer;
  if (isHtmlPage(answer)) return "the response is an HTML page instead of the requested object";
  if (!OBJECT_HEADERS.some((name) => name in headers)) return "the response is not an S3 object";
  const sent = headers["content-range"];
  if (sent === undefined) {
    return status === 200
      ? undefined
      : "the response has neither status 200 nor a Content-Range header";
  }
  const [, first, last, size] = (/^bytes (\d+)-(\d+)\/(\d+)$/.exec(sent) ?? []).map(Number);
  const wanted = range ?? { first: 0, last: Infinity };
  const wantedLast = Math.min(wanted.last, (size ?? Infinity) - 1);
  const isWanted = first === wanted.first && last === wantedLast &&
    body.length === wantedLast - wanted.first + 1;
  return isWanted
    ? undefined
    : `expected bytes ${wanted.first}-${wantedLast} of the object, and received ${body.length} bytes of the range "${sent}"`;
}

function resultProblem(
  { key, method, query = {} }: S3Request,
  answer: S3Response,
): string | undefined {
  const text = answer.body.toString();
  if (key === "") return findListingProblem(text, query["prefix"] ?? "");
  if ("uploads" in query) {
    return findXmlElementText(text, "UploadId") === ""
      ? "the response to starting a multipart upload has no UploadId"
      : undefined;
  }
  if (method === "POST") {
    const isComplete = /<\/CompleteMultipartUpload\w*>\s*$/.test(text);
    return isComplete
      ? undefined
      : "the response does not confirm that the multipart upload is complete";
  }
  const hasEtag = "etag" in answer.headers;
  if ("partNumber" in query && !hasEtag) {
    return "the response to uploading a part has no ETag header";
  }
  if (text.trim() === "" || method === "PUT" && hasEtag && !isHtmlPage(answer)) return undefined;
  return `the response is not from S3: ${excerpt(text)}`;
}
