// Pure: signs requests to Azure Blob Storage, and interprets its responses.

import { createHmac } from "node:crypto";
import type { Secret } from "../base/secret.ts";
import type { StoredObject } from "./object-store.ts";
import {
  isTransientS3Error,
  objectProblem,
  RANGE_NOT_SATISFIABLE,
  type S3Failure,
  type S3Request,
  type S3Response,
  type S3ResponseOutcome,
} from "./s3-answer.ts";
import { findXmlElementText } from "./s3-xml.ts";

const SIGNED_HEADERS =
  ("content-encoding content-language content-length content-md5 content-type date " +
    "if-modified-since if-match if-none-match if-unmodified-since range").split(" ");

const REMEDIES: Readonly<Record<string, string>> = {
  ContainerNotFound: "create the container, or correct its name",
  AuthenticationFailed: "correct the account or its credentials, and check the node's clock",
  InvalidAuthenticationInfo: "correct the credentials",
  AuthorizationFailure: "correct the credentials, and check the account's firewall",
  AuthorizationPermissionMismatch: "give the identity the role Storage Blob Data Contributor",
  BlobArchived: "the blob is in the Archive tier: rehydrate it to an online tier, and try again",
  BlobImmutableDueToPolicy:
    "wait until the retention period ends; an archive needs a container without one",
};

/** The Authorization header for an account key. */
export function buildSharedKeyHeader(
  { body, headers = {}, method, query = {} }: S3Request,
  { account, accountKey, path }: {
    readonly account: string;
    readonly accountKey: Secret;
    readonly path: string;
  },
): string {
  const standard: Record<string, unknown> = {
    ...headers,
    "content-length": body?.data.length || "",
  };
  const linesOf = (map: Readonly<Record<string, string>>, prefix = ""): string[] =>
    Object.keys(map).filter((name) => name.startsWith(prefix)).sort().map((name) =>
      `${name}:${map[name]}`
    );
  const text = [
    method,
    ...SIGNED_HEADERS.map((name) => standard[name] ?? ""),
    ...linesOf(headers, "x-ms-"),
    `/${account}${path}`,
    ...linesOf(query),
  ].join("\n");
  return `SharedKey ${account}:${
    createHmac("sha256", Buffer.from(accountKey.reveal(), "base64")).update(text).digest("base64")
  }`;
}

export function classifyAzureResponse(call: S3Request, answer: S3Response): S3ResponseOutcome {
  const { headers, status } = answer;
  const transient = (problem: string): S3Failure => ({
    type: "failed",
    isTransient: true,
    seen: `${status}, but ${problem}`,
    remedy: "check the endpoint, and any proxy in front of it",
  });
  if (headers["x-ms-request-id"] === undefined) return transient("the response is not from Azure");
  if (status === RANGE_NOT_SATISFIABLE && call.range) return { type: "done", answer };
  if (status >= 300) {
    const code = headers["x-ms-error-code"] ?? "";
    if (code === "BlobNotFound" && call.method !== "PUT") return { type: "missing" };
    return {
      type: "failed",
      isTransient: code === "Md5Mismatch" || isTransientS3Error(status, code),
      seen: `${status} ${code}`,
      remedy: REMEDIES[code],
    };
  }
  if (call.method !== "GET") return { type: "done", answer };
  const problem = call.key
    ? objectProblem(call, answer)
    : describeListingProblem(String(answer.body), call.query ?? {});
  return problem === undefined ? { type: "done", answer } : transient(problem);
}

export type BlobListing = {
  readonly objects: readonly StoredObject[];
  readonly folders: readonly string[];
  readonly next: string;
};

export function parseBlobListing(xml: string): BlobListing {
  const itemsOf = (element: string): string[] =>
    xml.match(new RegExp(`<${element}>.*?</${element}>`, "gs")) ?? [];
  return {
    // An account with a hierarchical namespace also lists its directories.
    objects: itemsOf("Blob").filter((item) =>
      findXmlElementText(item, "ResourceType") !== "directory"
    )
      .map((item) => ({
        key: findXmlElementText(item, "Name"),
        bytes: parseInt(findXmlElementText(item, "Content-Length"), 10),
      })),
    folders: itemsOf("BlobPrefix").map((item) =>
      findXmlElementText(item, "Name").replace(/\/$/, "")
    ),
    next: findXmlElementText(xml, "NextMarker"),
  };
}

/** Callers may delete every listed object, or conclude that an object is lost. */
function describeListingProblem(
  xml: string,
  { marker, prefix = "" }: Readonly<Record<string, string>>,
): string | undefined {
  if (!xml.trimEnd().endsWith("</EnumerationResults>")) return "the listing is incomplete";
  const { next, objects } = parseBlobListing(xml);
  if (next === marker) return "the listing repeats a page";
  return objects.every(({ bytes, key }) => key.startsWith(prefix) && bytes >= 0)
    ? undefined
    : "the listing has an entry that was not requested, or has no size";
}
