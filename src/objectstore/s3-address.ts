// Pure: builds the address of an S3 request, decides which redirects to follow, and suggests a
// remedy for network errors.

import type { Failure } from "./s3-answer.ts";

export type Address = {
  readonly bucket: string;
  readonly endpoint: URL;
  /** The bucket's name is in the path, not in the host name. */
  readonly forcePathStyle: boolean;
};

export type Target = { readonly protocol: string; readonly host: string; readonly path: string };

/** `key` is "" for the bucket itself. */
export function targetOf({ bucket, endpoint, forcePathStyle }: Address, key: string): Target {
  const { host, pathname, protocol } = endpoint;
  const base = pathname.replace(/\/$/, "");
  return forcePathStyle
    ? { protocol, host, path: `${base}/${bucket}${key && `/${key}`}` }
    : { protocol, host: `${bucket}.${host}`, path: `${base}/${key}` };
}

/** The hosts of S3 itself. Other names below amazonaws.com belong to any customer of AWS. */
const AWS_S3 =
  /^s3(-external-1|[.-](dualstack\.)?[a-z]{2}(-[a-z]+){1,2}-\d)?\.amazonaws\.com(\.cn)?$/;

/**
 * Returns the redirect's target if it is clearly the same service: the same origin, or the same
 * bucket and key at another AWS S3 host. Other redirects are not followed, because a request
 * carries the session token and the data.
 */
export function redirectTarget(from: Target, to: URL, bucket: string): Target | undefined {
  const target = { protocol: to.protocol, host: to.host, path: to.pathname };
  if (to.protocol === from.protocol && to.host === from.host) return target;
  const isAws = ({ host, path }: Target): boolean =>
    host.startsWith(`${bucket}.`) && AWS_S3.test(host.slice(bucket.length + 1)) ||
    AWS_S3.test(host) && `${path}/`.startsWith(`/${bucket}/`);
  const isSame = to.protocol === "https:" && isAws(from) && isAws(target) &&
    target.path === from.path;
  return isSame ? target : undefined;
}

/** Classifies the error text of a request that got no response. */
export function classifyNetworkError(
  seen: string,
  { bucket, forcePathStyle }: Address,
): Pick<Failure, "isTransient" | "remedy"> {
  const pathStyle = "set forcePathStyle: true";
  if (!forcePathStyle && /Invalid URL/i.test(seen)) {
    return { isTransient: false, remedy: `${pathStyle} for an endpoint that is an IP address` };
  }
  if (!forcePathStyle && /altname/i.test(seen)) {
    const why = bucket.includes(".")
      ? "no wildcard certificate covers a bucket name with dots"
      : "the certificate does not cover the bucket's name as part of the host name";
    return { isTransient: false, remedy: `${pathStyle}, because ${why}` };
  }
  if (/certificate|altname/i.test(seen)) {
    const remedy =
      "give the CA that signed its certificate as caBundle, and use a host name in that certificate as endpoint";
    return { isTransient: false, remedy };
  }
  const reach = "correct the endpoint, or check why it cannot be reached from this Pod";
  if (!forcePathStyle && /ENOTFOUND/.test(seen)) {
    return { isTransient: true, remedy: `${reach}; for most services but AWS, ${pathStyle}` };
  }
  const isUnreached = /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|timeout|no answer/i
    .test(seen);
  return { isTransient: true, remedy: isUnreached ? reach : undefined };
}
