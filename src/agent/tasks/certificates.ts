// Certificates that are renewed while mysqld runs. Kubernetes brings the new files into the Pod; the server reads them
// again only when it is told to. Beside the loop, at every member, with nobody's agreement.
//
// The members do not get them at the same moment, and with some issuers each renewal has another authority: for a while the
// one before counts too, or agents would lock each other out.

import { readFile, rename, writeFile } from "node:fs/promises";
import type { Finding } from "../../api/agent/findings.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Rounds } from "../../base/rounds.ts";
import { reloadTls } from "../../mysql/statements.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { LocalObserver } from "../observe/local.ts";

export type CertificateOptions = {
  /** With ca.crt, tls.crt and tls.key; undefined: the server has made its own. */
  readonly directory: string | undefined;
  /** File with every authority that is trusted, for the agent and for MySQL Shell. */
  readonly authorities: string;
  readonly local: Pick<LocalObserver, "withSession">;
  readonly clock: Clock;
  readonly log: Logger;
};

const EVERY_MS = 5_000;
/** Much longer than Kubernetes takes to bring a Secret to every Pod. */
const TRUSTED_MS = 60 * 60_000;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[\s\S]*?-----END CERTIFICATE-----/g;

export class Certificates {
  readonly #options: CertificateOptions;
  readonly #rounds: Rounds;
  /** What the server was last told to read. */
  #loaded: string | undefined;
  #refused = "";
  readonly #failure = new RepeatedFailure(
    "reloading the TLS certificates",
    "The server still uses the previous ones. Check ca.crt, tls.crt and tls.key in the Secret of spec.sslSecret",
  );
  /** When each authority was last in use. */
  readonly #trusted = new Map<string, number>();

  constructor(options: CertificateOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  /** Begins a look if it is time. Waits for nothing. */
  look(isUp: boolean): void {
    const { directory, log } = this.#options;
    if (directory === undefined) return;
    this.#rounds.begin(async () => {
      await this.#keep(directory, isUp).catch((error: unknown) => {
        log.warn("certificates not read", { err: describeError(error) });
        this.#failure.failed(error);
      });
      return EVERY_MS;
    });
  }

  async #keep(directory: string, isUp: boolean): Promise<void> {
    const { local, log } = this.#options;
    const names = ["ca.crt", "tls.crt", "tls.key"];
    const files = await Promise.all(names.map((name) => readFile(`${directory}/${name}`, "utf8")));
    await this.#trust(files[0] ?? "");
    const text = files.join("\n");
    if (!isUp || text === this.#loaded) return this.#failure.succeeded();
    try {
      await local.withSession(reloadTls);
      if (this.#loaded !== undefined) log.info("server has read the renewed certificates");
      this.#loaded = text;
      this.#refused = "";
      this.#failure.succeeded();
    } catch (error) {
      // It goes on with what it has.
      const why = describeError(error);
      if (why !== this.#refused) log.error("server refuses the certificates", { err: error });
      this.#refused = why;
      this.#failure.failed(error);
    }
  }

  async #trust(current: string): Promise<void> {
    const { authorities: file, clock } = this.#options;
    const now = clock.monotonic();
    const known = await readFile(file, "utf8").catch(() => ""); // written by the first look
    for (const one of certificatesOf(known)) {
      if (!this.#trusted.has(one)) this.#trusted.set(one, now);
    }
    for (const one of certificatesOf(current)) this.#trusted.set(one, now);
    for (const [one, at] of this.#trusted) if (now - at > TRUSTED_MS) this.#trusted.delete(one);
    // The newest first.
    const all = [...this.#trusted].sort(([, a], [, b]) => b - a).map(([one]) => `${one}\n`).join(
      "",
    );
    if (all === known) return;
    await writeFile(`${file}.new`, all, { mode: 0o644 });
    await rename(`${file}.new`, file);
  }
}

function certificatesOf(text: string): string[] {
  return text.match(CERTIFICATE) ?? [];
}
