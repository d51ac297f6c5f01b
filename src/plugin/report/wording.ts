// Pure: what a report keeps of a message. Messages quote SQL errors, rows and URLs in too many forms
// to remove them by pattern, so only error numbers and the phrases below are kept.

/** From Kubernetes, mysqld, Node.js and storage services. */
const PHRASES = `
  nodes are available, Insufficient cpu, Insufficient memory, Too many pods, had untolerated taint,
  didn't match pod anti-affinity rules, didn't match Pod's node affinity, were unschedulable,
  had volume node affinity conflict, pod has unbound immediate PersistentVolumeClaims,
  Back-off restarting failed container, Back-off pulling image, Failed to pull image,
  Readiness probe failed, Liveness probe failed, Startup probe failed, exceeded quota, is forbidden,
  violates PodSecurity, admission webhook, not found, The node was low on resource, Forbidden,
  Unauthorized, context deadline exceeded, connection refused, Permission denied,
  No space left on device, Out of memory, ready for connections, Shutdown complete,
  Assertion failure, unknown variable, Access denied for user, Duplicate entry,
  Too many connections, Lock wait timeout exceeded, has become unreachable, is reachable again,
  Member was expelled from the group, Group membership changed, Members removed from the group,
  ECONNREFUSED, ECONNRESET, ETIMEDOUT, ENOTFOUND, EAI_AGAIN, EHOSTUNREACH, ENOSPC, EACCES, ENOENT,
  AccessDenied, NoSuchBucket, NoSuchKey, InvalidAccessKeyId, SignatureDoesNotMatch, ExpiredToken`;

export const REDACTED = "[redacted]";
/** Up to the last such quote, because servers do not escape the values that they quote. */
const QUOTED = /(?<!\w)(['"`])(?:[^]*\1|[^]*)/g;
const ERROR_NUMBER =
  /([Ee]rror|ERROR|errno|[Ee]rror_code|code|statuscode|HTTP|signal)[ :=]+(MY-\d\d)?\d{1,4}/;
const ALTERNATIVES = [...PHRASES.split(",").map((phrase) => phrase.trim()), ERROR_NUMBER.source];
/** Matches whole words only, and no part of a path, a host name or a longer number. */
const PUBLIC_TEXT = RegExp(`(?<!\\w['./-]?)(${ALTERNATIVES.join("|")})(?!['./-]?\\w)`, "g");

/** Keeps the known phrases and error numbers, unless they are in quotes. */
export function filterMessage(message: string): string {
  const text = message.replace(QUOTED, " _ ");
  const parts: string[] = [];
  let end = 0;
  for (const { 0: kept, index } of text.matchAll(PUBLIC_TEXT)) {
    if (/\w/.test(text.slice(end, index))) parts.push(REDACTED);
    parts.push(kept);
    end = index + kept.length;
  }
  if (/\w/.test(text.slice(end))) parts.push(REDACTED);
  return parts.join(" ");
}
