// Keeps credentials out of logs and messages. Passwords and tokens are passed around as instances
// of the class Secret. Only reveal() returns the plain text, so a search for "reveal" finds all
// code that handles a credential. redact() removes credentials from arbitrary text.

const REDACTED = "[redacted]";
const inspect = Symbol.for("nodejs.util.inspect.custom");
const denoInspect = Symbol.for("Deno.customInspect");

/** Wraps a secret text; every way of printing it shows [redacted]. */
export class Secret {
  readonly #value: string;

  constructor(value: string) {
    this.#value = value;
  }

  /** Returns the plain text. Never put it in a log, a command line, an environment or a URL. */
  reveal(): string {
    return this.#value;
  }

  toString(): string {
    return REDACTED;
  }

  toJSON(): string {
    return REDACTED;
  }

  [inspect](): string {
    return REDACTED;
  }

  [denoInspect](): string {
    return REDACTED;
  }
}

const PATTERNS: readonly [RegExp, string][] = [
  [/\b(bearer|basic)\s+[\w.~+/=-]{6,}/gi, `$1 ${REDACTED}`],
  [/(\w+:\/\/[^\s:/@]+):[^\s@/]+@/g, `$1:${REDACTED}@`],
  [/\b(identified\s+(?:with\s+\S+\s+)?by\s+)'(?:[^'\\]|\\.|'')*'/gi, `$1'${REDACTED}'`],
  [
    /((?:password|passwd|token|secret)["']?\s*[=:]\s*)("(?:[^"\\]|\\.)*"|'[^']*'|[^\s,;&}]+)/gi,
    `$1${REDACTED}`,
  ],
  [/-----BEGIN [A-Z ]*PRIVATE KEY-----[\s\S]*?(-----END [A-Z ]*PRIVATE KEY-----|$)/g, REDACTED],
];

/** Replaces everything that looks like a credential with [redacted]. */
export function redact(text: string): string {
  return PATTERNS.reduce(
    (result, [pattern, replacement]) => result.replace(pattern, replacement),
    text,
  );
}

/** True if a field's name, such as "password", shows that its value is a credential. */
export function isCredentialFieldName(name: string): boolean {
  return /^(.*(password|passwd|privatekey)|(access|bearer|session)?[-_]?token|authorization)$/i
    .test(name);
}

/** Removes the final line break that editors and echo leave after a password. */
export function passwordFromSecret(text: string): string {
  return text.replace(/\r?\n$/, "");
}

/**
 * The user name or password for another server. A byte order mark is dropped, because the editor
 * has added it. The Cluster's own accounts keep one, because MySQL was given their bytes.
 */
export function sourceCredentialFromSecret(bytes: Uint8Array): string {
  return passwordFromSecret(new TextDecoder().decode(bytes));
}
