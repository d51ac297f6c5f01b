// The wording that a report may keep. Messages quote SQL errors, rows and URLs in too many forms to
// remove them by pattern, so only public text is kept: this program's own, and the phrases below.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

/** From Kubernetes, mysqld, Node.js and storage services. */
const FOREIGN_PHRASES = `
  nodes are available, Insufficient cpu, Insufficient memory, Too many pods, had untolerated taint,
  didn't match pod anti-affinity rules, didn't match Pod's node affinity, were unschedulable,
  had volume node affinity conflict, pod has unbound immediate PersistentVolumeClaims,
  Back-off restarting failed container, Back-off pulling image, Failed to pull image,
  Readiness probe failed, Liveness probe failed, Startup probe failed, exceeded quota, is forbidden,
  violates PodSecurity, admission webhook, not found, The node was low on resource, Forbidden,
  Unauthorized, context deadline exceeded, connection refused, Permission denied,
  No space left on device, Out of memory, ready for connections, Shutdown complete,
  mysqld got signal, Assertion failure, unknown variable, Access denied for user, Duplicate entry,
  Too many connections, Lock wait timeout exceeded, has become unreachable, is reachable again,
  Member was expelled from the group, Group membership changed, Members removed from the group,
  ECONNREFUSED, ECONNRESET, ETIMEDOUT, ENOTFOUND, EAI_AGAIN, EHOSTUNREACH, ENOSPC, EACCES, ENOENT,
  AccessDenied, NoSuchBucket, NoSuchKey, InvalidAccessKeyId, SignatureDoesNotMatch, ExpiredToken`;

export const REDACTED = "[redacted]";
/** A word is kept if it stands in a run of this many words that the source also has. */
const RUN_LENGTH = 3;
const WORD = /\w+(?:['./-]\w+)*/g;
/** Up to the last such quote, because servers do not escape the values that they quote. */
const QUOTED = /(?<!\w)(['"`])(?:[^]*\1|[^]*)/g;
const ERROR_NUMBER = /^(error|errno|error_code|code|statuscode|HTTP|signal) (MY-\d\d)?\d{1,4}$/i;

export class Wording {
  readonly #literals = new Set<string>();
  readonly #phrases: Set<string>;

  /** `names` are the names of the reported objects. */
  constructor(sources: Iterable<string>, names: readonly string[]) {
    this.#phrases = new Set(names);
    for (const phrase of FOREIGN_PHRASES.split(",")) this.#phrases.add(phrase.trim());
    for (const source of sources) {
      const code = source.replace(/^ *(\/\/|\/?\*).*/gm, "");
      for (const [, text = ""] of code.matchAll(/"((?:[^"\\\n]|\\.)*)"/g)) this.#literals.add(text);
      const words = code.match(WORD) ?? [];
      for (let at = RUN_LENGTH; at <= words.length; at++) {
        const run = words.slice(at - RUN_LENGTH, at).join(" ");
        // This leaves out the program's own SQL.
        if (/[a-z].* .*[a-z]/.test(run)) this.#phrases.add(run);
      }
    }
  }

  /** Whether the source has exactly this string. */
  isLiteral(text: string): boolean {
    return this.#literals.has(text);
  }

  /** Keeps public wording, the objects' names and error numbers, unless they are in quotes. */
  filter(message: string): string {
    const text = message.replace(QUOTED, " _ ");
    const found = [...text.matchAll(WORD)];
    const isKept = found.map(() => false);
    for (const start of found.keys()) {
      let run = "";
      for (const [offset, [word]] of found.slice(start, start + RUN_LENGTH).entries()) {
        if (word === "_") break;
        run += offset === 0 ? word : ` ${word}`;
        if (this.#phrases.has(run) || ERROR_NUMBER.test(run)) {
          isKept.fill(true, start, start + offset + 1);
        }
      }
    }
    return found.flatMap(({ 0: word, index }, at) => {
      if (!isKept[at]) return isKept[at - 1] === false ? [] : REDACTED;
      return word + text.charAt(index + word.length).replace(/[^.,:;]/, "");
    }).join(" ");
  }
}

/** Yields the program's source files. They include this one, with its longer foreign phrases. */
export function* readSources(): Generator<string> {
  // With this project's type libraries, `deno check` does not know import.meta.url.
  const { url } = import.meta as ImportMeta & { url: string };
  const root = fileURLToPath(new URL("../..", url));
  for (const path of readdirSync(root, { recursive: true, encoding: "utf8" })) {
    if (path.endsWith(".ts")) yield readFileSync(join(root, path), "utf8");
  }
}
