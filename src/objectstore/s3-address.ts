// Pure: builds the address of an S3 request, decides which redirects to follow, and suggests a
// remedy for network errors.

import type { S3Failure } from "./s3-answer.ts";

export type BucketAddress = {
  readonly bucket: string;
  readonly endpoint: URL;
  /** If true, the bucket's name goes in the URL's path instead of the host name. */
  readonly forcePathStyle: boolean;
};

export type S3RequestUrlParts = {
  readonly protocol: string;
  readonly host: string;
  readonly path: string;
};

/** Returns the protocol, host and path for an object's key, or for the bucket if `key` is "". */
export function buildS3RequestUrlParts(
  { bucket, endpoint, forcePathStyle }: BucketAddress,
  key: string,
): S3RequestUrlParts {
  const { host, pathname, protocol } = endpoint;
  const base = pathname.replace(/\/$/, "");
  return forcePathStyle
    ? { protocol, host, path: `${base}/${bucket}${key && `/${key}`}` }
    : { protocol, host: `${bucket}.${host}`, path: `${base}/${key}` };
}

/**
 * Matches the host names of AWS S3. Checking only for amazonaws.com would be unsafe, because any
 * AWS customer can control other host names in that domain.
 */
const AWS_S3_HOST =
  /^s3(-external-1|[.-](dualstack\.)?[a-z]{2}(-[a-z]+){1,2}-\d)?\.amazonaws\.com(\.cn)?$/;

/**
 * Returns the redirect's target if it is safe to follow. A target is safe if it has the same origin
 * as the request, or names the same bucket and key at another AWS S3 host. Any other target could
 * give the session token and the backup data to a third party.
 */
export function resolveSafeRedirect(
  from: S3RequestUrlParts,
  to: URL,
  bucket: string,
): S3RequestUrlParts | undefined {
  const target = { protocol: to.protocol, host: to.host, path: to.pathname };
  if (to.protocol === from.protocol && to.host === from.host) return target;
  const isAws = ({ host, path }: S3RequestUrlParts): boolean =>
    host.startsWith(`${bucket}.`) && AWS_S3_HOST.test(host.slice(bucket.length + 1)) ||
    AWS_S3_HOST.test(host) && `${path}/`.startsWith(`/${bucket}/`);
  const isSame = to.protocol === "https:" && isAws(from) && isAws(target) &&
    target.path === from.path;
  return isSame ? target : undefined;
}

/**
 * Classifies a network error. `seen` is the error's message. Returns whether a retry may help, and
 * a remedy to show to the user.
 */
export function classifyNetworkError(
  seen: string,
  { bucket, forcePathStyle }: BucketAddress,
): Pick<S3Failure, "isTransient" | "remedy"> {
  const pathStyle = "set forcePathStyle: true";
  if (!forcePathStyle && /Invalid URL/i.test(seen)) {
    return { isTransient: false, remedy: `${pathStyle} for an endpoint that is an IP address` };
  }
  if (!forcePathStyle && /altname/i.test(seen)) {
    const why = bucket.includes(".")
      ? "the endpoint's wildcard certificate cannot cover a bucket name with dots"
      : "the endpoint's certificate does not cover a host name that starts with the bucket's name";
    return { isTransient: false, remedy: `${pathStyle}, because ${why}` };
  }
  if (/certificate|altname/i.test(seen)) {
    const remedy =
      "provide the CA that signed the endpoint's certificate as caBundle, and check that the certificate covers the endpoint's host name";
    return { isTransient: false, remedy };
  }
  const reach = "correct the endpoint, or check why it cannot be reached from this Pod";
  if (!forcePathStyle && /ENOTFOUND/.test(seen)) {
    return {
      isTransient: true,
      remedy: `${reach}; for most services other than AWS, ${pathStyle}`,
    };
  }
  const isUnreached = /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|timeout|no answer/i
    .test(seen);
  return { isTransient: true, remedy: isUnreached ? reach : undefined };
}

export const awsDomainOf = (region: string): string =>
  `${region}.amazonaws.com${region.startsWith("cn-") ? ".cn" : ""}`;
