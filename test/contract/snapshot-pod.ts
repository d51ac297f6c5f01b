// Runs the containers of a rendered restore Job on this machine, on the given volume.

import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import process from "node:process";
import { sizeOptions } from "../../fixtures/mysqld/my-cnf.ts";
import { findServerRoot } from "../../fixtures/mysqld/server-root.ts";
import { writeMysqldStartupFiles } from "../../src/agent/init/init.ts";
import { instanceIdentityOf, parseAgentSettings } from "../../src/agent/settings.ts";
import { POD_PATHS, TEMP_SERVER_EXIT_CODE_FILE } from "../../src/api/agent/pod-paths.ts";
import { parseJobResult } from "../../src/api/backup/job-result.ts";
import type { Container } from "../../src/api/kinds.ts";
import { type TemporaryServer, waitForTemporaryServer } from "../../src/backup/scratch-server.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import {
  SERVER_SIZES_VARIABLE,
  temporaryServerContainer,
} from "../../src/controllers/jobs/job-pod.ts";
import {
  renderRestoreJob,
  type RestoreDestination,
} from "../../src/controllers/jobs/restore-job.ts";
import type { Session } from "../../src/mysql/session.ts";
import { rootServer } from "../integration/agent-instance.ts";
import { statefulSet } from "../unit/controllers/restore/builders.ts";
import { runCommand } from "./snapshot-process.ts";

export const STORAGE = { persistentVolumeClaim: { claimName: "backups" } };
const SIZES = Object.entries(sizeOptions())
  .filter(([name]) => /^performance-schema|log-buffer|native-aio/.test(name))
  .map(([name, value]) => `--${name}=${value}`).join(" ");

export type PodOptions = Pick<RestoreDestination, "checksPages" | "last" | "until"> & {
  /** Has the storage in `store`, and the encryption key in `key`. */
  readonly folder: string;
  readonly volume: string;
  readonly port: number;
  readonly password: string;
  readonly version: string;
  /** A folder with mysqld's certificates. Without it, the server generates them. */
  readonly keys: string | undefined;
  readonly path: string;
  /** The folder of the snapshot's manifest. */
  readonly snapshot?: string | undefined;
};

export class JobPod {
  readonly volume: string;
  readonly #options: PodOptions;
  readonly #uid = randomUUID();
  readonly #run: string;
  readonly #containers: Record<"unpack" | "server" | "main", Container>;
  #isServing = false;
  #kill = (): Promise<unknown> => Promise.resolve();

  private constructor(options: PodOptions) {
    const { folder, path, snapshot, volume } = options;
    this.volume = volume;
    this.#options = options;
    this.#run = `${folder}/pod-${this.#uid.slice(0, 8)}`;
    const { template } = statefulSet.spec;
    const { containers, initContainers = [] } = renderRestoreJob(
      { name: "job" },
      { ...options, clusterName: "main", template, volume: "data", claimName: "" },
      {
        storageProvider: STORAGE,
        path,
        ...snapshot && { snapshot: { name: "s", folder: snapshot } },
      },
    ).spec.template!.spec!;
    const [unpack, server] = initContainers.slice(-2);
    this.#containers = { unpack: unpack!, server: server!, main: containers[0]! };
  }

  static async create(options: PodOptions): Promise<JobPod> {
    const pod = new JobPod(options);
    await pod.#writeFiles();
    return pod;
  }

  /** The arguments of the container before the server, and of the one after it. */
  argsOf(container: "unpack" | "main"): string[] {
    return this.#containers[container].args ?? [];
  }

  /** Resolves with the termination message. */
  async run(args: readonly string[]): Promise<string> {
    await runCommand([...args, ...this.#flags]);
    return parseJobResult(await readFile(`${this.#run}/result`, "utf8")).lines.join("\n");
  }

  prepare(): Promise<string> {
    return this.run(this.argsOf("unpack"));
  }

  /** Runs the rest of the Job, and parses its result. */
  async finish() {
    if (!this.#isServing) await this.startServer();
    return JSON.parse(await this.run(this.argsOf("main")));
  }

  /**
   * Kills the program before `step` (snapshot-process.ts) or when `step` resolves, and then the server.
   * Resolves with false if the program has succeeded first.
   */
  async runAndKill(args: readonly string[], step: number | RegExp | Promise<unknown>) {
    const program = `${import.meta.dirname}/snapshot-process.ts`;
    const text = step instanceof RegExp ? step.source : String(typeof step === "number" ? step : 0);
    const child = spawn(process.execPath, [program, text, ...args, ...this.#flags], {
      env: { NODE_COMPILE_CACHE: `${this.#options.folder}/compiled` },
    });
    const errors = child.stderr.toArray();
    const closed = once(child, "close");
    if (step instanceof Promise) {
      await Promise.race([closed, step]).finally(() => child.kill("SIGKILL"));
    }
    const [code, signal] = await closed;
    await this.kill();
    if (code) throw new Error(`${args[1]} has failed: ${(await errors).join("")}`);
    return signal === "SIGKILL";
  }

  /** `more` overrides the rendered options. */
  async startServer(more = "", container = this.#containers.server): Promise<void> {
    await this.kill();
    await rm(`${this.#run}/${TEMP_SERVER_EXIT_CODE_FILE}`, { force: true });
    const script = container.command!.at(-1)!
      .replaceAll(POD_PATHS.run, this.#run).replaceAll(POD_PATHS.volume, this.volume);
    const child = spawn("/bin/sh", ["-c", `exec 3>&1 2>>${this.#run}/server.log; ${script}`], {
      env: { ...this.#env, [SERVER_SIZES_VARIABLE]: `${SIZES} ${this.#keyOptions} ${more}` },
      detached: true,
    });
    // Every process of the script holds this pipe, so it closes only after mysqld has ended.
    const closed = once(child, "close");
    const kill = (): void => void process.kill(-Number(child.pid), "SIGKILL");
    process.once("exit", kill);
    this.#isServing = true;
    this.#kill = async () => {
      kill();
      process.off("exit", kill);
      await closed;
    };
  }

  async session(): Promise<Session> {
    return await waitForTemporaryServer(this.#access, AbortSignal.timeout(300_000))
      .catch(async (cause) => {
        throw new Error(await this.serverLog(), { cause });
      });
  }

  /** A server on the Job's result, with a binary log like a member's. It sets no passwords. */
  async openResult(directory = "data.restored"): Promise<Session> {
    const options = [`--datadir=${POD_PATHS.volume}/${directory}`, "--log-bin=binlog"];
    await this.startServer("", temporaryServerContainer(statefulSet.spec.template, options));
    return await this.session();
  }

  serverLog(): Promise<string> {
    return readFile(`${this.#run}/server.log`, "utf8");
  }

  async kill(): Promise<void> {
    if (!this.#isServing) return;
    this.#isServing = false;
    await this.#kill();
    await rm(`${this.#run}/mysqld.sock.lock`, { force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }

  /** Generating keys would take half of each start. */
  get #keyOptions(): string {
    const { keys } = this.#options;
    if (keys === undefined) return "";
    return `--ssl-cert=${keys}/server-cert.pem --ssl-key=${keys}/server-key.pem ` +
      "--caching-sha2-password-auto-generate-rsa-keys=OFF --sha256-password-auto-generate-rsa-keys=OFF";
  }

  get #env(): Record<string, string> {
    return { PATH: `${this.#run}:/usr/bin:/bin` };
  }

  get #access(): TemporaryServer {
    const { password, port } = this.#options;
    return {
      clock,
      server: { host: "127.0.0.1", port },
      login: { user: "root", password: new Secret(password) },
      exitCode: () =>
        readFile(`${this.#run}/${TEMP_SERVER_EXIT_CODE_FILE}`, "utf8").catch(() => undefined),
    };
  }

  /** These take the place of the Pod's mounts and environment. */
  get #flags(): string[] {
    const { folder, port } = this.#options;
    const run = this.#run;
    return Object.entries({
      ...{ "cluster-name": "main", "namespace": "db", "pod-uid": this.#uid, "mysql-port": port },
      ...{ "run-directory": run, "config-directory": run, "volume-directory": this.volume },
      ...{ "tls-directory": run, "ca-directory": run, "archive-key-directory": `${run}/none` },
      ...{ "root-password-file": `${run}/password`, "result-file": `${run}/result` },
      ...{ "backups-directory": `${folder}/store`, "encryption-directory": `${folder}/key` },
    }).map(([name, value]) => `--${name}=${value}`);
  }

  async #writeFiles(): Promise<void> {
    const { password, port, version } = this.#options;
    const run = this.#run;
    const { base, command, plugins } = rootServer(findServerRoot());
    const paths = `--basedir=${base} --plugin-dir=${plugins} --lc-messages-dir=${base}/share/mysql`;
    const mysqld = `#!/bin/sh\nexec ${command.join(" ")} "$@" --user=root ${paths}\n`;
    const settings = JSON.stringify({ leaseName: "main", baseServerId: 7, serverVersion: version });
    const names = { clusterName: "main", podName: "main-0", podNamespace: "db", podUid: this.#uid };
    await mkdir(run);
    await writeFile(`${run}/mysqld`, mysqld, { mode: 0o755 });
    await writeFile(`${run}/password`, password);
    await writeFile(`${run}/cluster.json`, settings);
    await writeMysqldStartupFiles({
      identity: instanceIdentityOf({ ...names, clusterDomain: "test", port }),
      settings: parseAgentSettings(settings),
      ...{ runDirectory: run, agentDirectory: run, temporaryDirectory: run, tlsDirectory: run },
      ...{ rootPasswordFile: `${run}/password`, agentPasswordFile: `${run}/password` },
      ...{ volumeDirectory: this.volume, userConfigFiles: [], log },
    });
  }
}
