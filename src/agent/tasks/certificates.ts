// Reloads renewed TLS certificates without restarting mysqld. The kubelet updates the mounted
// files, but mysqld rereads them only on ALTER INSTANCE RELOAD TLS. Each agent runs that statement
// on its local server.
//
// Members receive the new files at different times, and some issuers use a new CA for each renewal.
// So the previous CA stays trusted for a while. Otherwise agents would reject their peers'
// certificates.

import { readFile } from "node:fs/promises";
import type { Clock } from "../../base/clock.ts";
import { shortHash } from "../../base/hash.ts";
import type { Logger } from "../../base/log.ts";
import { reloadTls } from "../../mysql/statements.ts";
import { splitCertificates } from "../../pki/certificates.ts";
import { replaceFile } from "../init/files.ts";
import { hasErrno } from "../../mysql/sql-error.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { InstanceReportTaskFields } from "../publish/report.ts";
import type { RunResult, Task, TaskDeclaration, TaskView } from "./task.ts";

export type CertificateReloaderOptions = {
  /** The directory with the files ca.crt, tls.crt and tls.key. */
  readonly tlsDirectory: string | undefined;
  /** The bundle of trusted CA certificates, which the agent and MySQL Shell use. */
  readonly caFile: string;
  /** Passes the bundle on to the programs in mysqld's container. */
  readonly shareCaBundle?: (bundle: string) => Promise<void>;
  /** Renews the files first, if the agent issues the certificate itself. */
  readonly renewCertificate?: (extraNames: readonly string[] | undefined) => Promise<void>;
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly clock: Clock;
  readonly log: Logger;
};

/**
 * How long the previous CA stays trusted after a renewal. This is much longer than an updated
 * Secret takes to reach every Pod.
 */
const OLD_CA_TRUST_DURATION_MS = 60 * 60_000;
const ER_DA_SSL_LIBRARY_ERROR = 3888;

export class CertificateReloader implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "certificates",
    runsOn: "any",
    whilePaused: "run",
    writes: ["the server's TLS certificates"],
    intervalMs: 5_000,
    isEarly: true,
    activity: "reloading the TLS certificates",
    effect: "The server still uses the previous certificates",
    remedy: {
      when: hasErrno([ER_DA_SSL_LIBRARY_ERROR]),
      text:
        "Check ca.crt, tls.crt and tls.key in the Secret named by spec.sslSecret, or the Secret named by status.caSecret",
    },
    testedBy: "contract/mysql-certificates.test.ts",
  };
  report: InstanceReportTaskFields = {};
  readonly #options: CertificateReloaderOptions;
  /** The contents of ca.crt, tls.crt and tls.key at the last successful reload. */
  #loaded: string | undefined;
  /** For each trusted CA certificate, when it was last seen in ca.crt. */
  readonly #trusted = new Map<string, number>();

  constructor(options: CertificateReloaderOptions) {
    this.#options = options;
  }

  /** Without the files, mysqld generates its own certificates. */
  isNeeded(): boolean {
    return this.#options.tlsDirectory !== undefined;
  }

  rerunKey({ local, spec }: TaskView): string {
    return [local.server, spec?.certificateNames].join();
  }

  async run({ local: { server }, spec }: TaskView): Promise<RunResult> {
    const { local, log, renewCertificate, tlsDirectory: directory } = this.#options;
    await renewCertificate?.(spec && (spec.certificateNames ?? []));
    const names = ["ca.crt", "tls.crt", "tls.key"];
    const files = await Promise.all(names.map((name) => readFile(`${directory}/${name}`, "utf8")));
    await this.#updateCaFile(files[0] ?? "");
    const text = files.join("\n");
    if (text === this.#loaded) return;
    if (server !== "up") return "skipped";
    // If the server refuses the new files, it keeps using the previous certificates.
    await local.withSession(reloadTls);
    if (this.#loaded !== undefined) log.info("server reloaded the renewed certificates");
    this.#loaded = text;
    this.report = { caHash: shortHash(files[0] ?? "") };
  }

  async #updateCaFile(current: string): Promise<void> {
    const { caFile: file, clock } = this.#options;
    const now = clock.monotonic();
    const known = await readFile(file, "utf8").catch(() => ""); // a missing file is created below
    for (const pem of splitCertificates(known)) {
      if (!this.#trusted.has(pem)) this.#trusted.set(pem, now);
    }
    for (const pem of splitCertificates(current)) this.#trusted.set(pem, now);
    for (const [pem, at] of this.#trusted) {
      if (now - at > OLD_CA_TRUST_DURATION_MS) this.#trusted.delete(pem);
    }
    // The most recently seen certificate comes first.
    const all = [...this.#trusted].sort(([, a], [, b]) => b - a).map(([pem]) => pem).join(
      "",
    );
    if (all !== known) await replaceFile(file, all, 0o644);
    await this.#options.shareCaBundle?.(all);
  }
}
