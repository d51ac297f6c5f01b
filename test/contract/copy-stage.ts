// Runs the steps of the copy Job's Pod on this machine: the real start-up files, the real script of
// the temporary mysqld, and `copyServer`. The same steps provide a plain server of any version.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import process from "node:process";
import { promisify } from "node:util";
import type { Test } from "tap";
import { findServerRoot } from "../../fixtures/mysqld/server-root.ts";
import { writeMysqldStartupFiles } from "../../src/agent/init/init.ts";
import { instanceIdentityOf, parseAgentSettings } from "../../src/agent/settings.ts";
import { POD_PATHS, TEMP_SERVER_EXIT_CODE_FILE } from "../../src/api/agent/pod-paths.ts";
import { copyRequestSchema, type SourceRequest } from "../../src/api/backup/initial-copy.ts";
import type { RecoveryPoint } from "../../src/api/backup/recovery-point.ts";
import { type CopyOptions, copyServer } from "../../src/migration/copy.ts";
import { type CopyReport, withCopyReport } from "../../src/migration/report.ts";
import { type TemporaryServer, waitForTemporaryServer } from "../../src/backup/scratch-server.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { temporaryServerContainer } from "../../src/controllers/jobs/job-pod.ts";
import type { Login, Session } from "../../src/mysql/session.ts";
import type { Endpoint } from "../../src/mysql/shell/request.ts";
import { rootServer, type ServerProgram } from "../integration/agent-instance.ts";
import { statefulSet } from "../unit/controllers/restore/builders.ts";

const LIMIT_MS = 300_000;
export const MOVER: Login = { user: "mover", password: new Secret("it's a ? word") };

export function requestFor({ host, port }: Endpoint, from: object = {}): SourceRequest {
  const source = { host, port, credentialsSecret: { name: "old" }, insecureSkipTLSVerify: true };
  return copyRequestSchema.parse({ replica: { source }, from }) as SourceRequest;
}

/** What a Cluster has in `spec.server.env` and `spec.mysqld`. */
type PodSpec = {
  readonly env?: Readonly<Record<string, string>>;
  readonly mysqld?: Readonly<Record<string, string>>;
  /** Other entries of cluster.json. */
  readonly settings?: object;
  readonly restoreUid?: string;
};
type PodOptions = PodSpec & { readonly port: number; readonly program?: ServerProgram };

export class CopyPod {
  readonly access: TemporaryServer;
  readonly root: string;
  report: CopyReport | undefined;
  #spec: PodSpec = {};
  #kill = (): Promise<unknown> => Promise.resolve();

  private constructor(root: string, port: number) {
    this.root = root;
    this.access = {
      clock,
      server: { host: "127.0.0.1", port },
      login: { user: "root", password: new Secret(`password-${port}`) },
      exitCode: () =>
        readFile(`${root}/${TEMP_SERVER_EXIT_CODE_FILE}`, "utf8")
          .then((code) => code.trim(), () => undefined),
    };
  }

  /** Creates the files and an empty data directory, and starts the temporary mysqld. */
  static async start(t: Test, { port, program, ...spec }: PodOptions): Promise<CopyPod> {
    const pod = new CopyPod(await mkdtemp(`${tmpdir()}/copy-`), port);
    t.teardown(async () => {
      await pod.#kill();
      await rm(pod.root, { recursive: true, force: true, maxRetries: 3 });
    });
    await pod.#writeFiles(program ?? rootServer(findServerRoot()));
    await pod.#configure(spec);
    await pod.retry();
    return pod;
  }

  /** Restarts the temporary mysqld with another spec. Nothing may have been copied yet. */
  async changeSpec(spec: PodSpec): Promise<void> {
    await this.#configure(spec);
    (await this.serve("data.replaying", [`--init-file=${this.root}/init.sql`])).close();
  }

  /** Starts over, like the Job's next Pod. */
  async retry(): Promise<void> {
    await this.#kill();
    await this.#initialize("copy");
    (await this.serve("data.replaying", [`--init-file=${this.root}/init.sql`])).close();
  }

  copy(request: CopyOptions["request"], more: Partial<CopyOptions> = {}): Promise<RecoveryPoint> {
    const publish = (report: CopyReport): Promise<unknown> => Promise.resolve(this.report = report);
    const paths = { runDirectory: this.root, volumeDirectory: `${this.root}/volume` };
    const options = { ...this.access, ...paths, log, request, requestId: "1", sourceLogin: MOVER };
    return withCopyReport(
      { clock, log, publish },
      (reporter) => copyServer({ ...options, ...reporter, ...more }, AbortSignal.timeout(LIMIT_MS)),
    );
  }

  /** Takes the copy over as the first member does, and returns a root session on it. */
  async takeOver(t: Test): Promise<Session> {
    await this.#initialize();
    const session = await this.serve("data", ["--log-bin=binlog"]);
    t.teardown(() => session.close());
    return session;
  }

  /** Like the next Pod, with another spec. Returns a root session on a server that admits clients. */
  async replace(spec: PodSpec): Promise<Session> {
    await this.#configure(spec);
    await this.#initialize();
    const session = await this.serve("data", ["--log-bin=binlog", "--init-connect="]);
    await session.query("SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF");
    return session;
  }

  /** Kills the server, and starts one on a directory of the volume. */
  async serve(directory: string, options: readonly string[]): Promise<Session> {
    await this.#kill();
    await rm(`${this.root}/${TEMP_SERVER_EXIT_CODE_FILE}`, { force: true });
    const all = [`--datadir=${this.root}/volume/${directory}`, ...options];
    const script = temporaryServerContainer(statefulSet.spec.template, all).command?.at(-1) ?? "";
    const child = spawn("/bin/sh", ["-c", script.replaceAll(POD_PATHS.run, this.root)], {
      env: this.#env,
      detached: true,
    });
    child.stderr.resume();
    const closed = once(child, "close");
    const kill = (): void => void process.kill(-Number(child.pid), "SIGKILL");
    process.once("exit", kill);
    this.#kill = async () => {
      if (child.signalCode === null) kill();
      process.off("exit", kill);
      await closed;
      await rm(`${this.root}/mysqld.sock.lock`, { force: true });
    };
    return await waitForTemporaryServer(this.access, AbortSignal.timeout(LIMIT_MS));
  }

  get #env(): Record<string, string> {
    return { ...this.#spec.env, PATH: `${this.root}:/usr/bin:/bin` };
  }

  async #initialize(...args: string[]): Promise<void> {
    const options = { env: this.#env, timeout: LIMIT_MS };
    await promisify(execFile)("/bin/sh", [`${this.root}/initialize.sh`, ...args], options);
  }

  async #writeFiles({ base, command, plugins }: ServerProgram): Promise<void> {
    const { access: { login }, root } = this;
    const user = process.getuid?.() === 0 ? "--user=root" : "";
    const paths = `--basedir=${base} --plugin-dir=${plugins} --lc-messages-dir=${base}/share/mysql`;
    const mysqld = `#!/bin/sh\nexec ${command.join(" ")} "$@" ${user} ${paths}\n`;
    await writeFile(`${root}/mysqld`, mysqld, { mode: 0o755 });
    await writeFile(`${root}/password`, login.password.reveal());
    await mkdir(`${root}/volume`);
  }

  async #configure(spec: PodSpec): Promise<void> {
    const { access: { server: { port } }, root } = this;
    this.#spec = spec;
    const names = { clusterName: "main", podName: "main-0", podNamespace: "db", podUid: "1" };
    const fast = {
      innodb_flush_log_at_trx_commit: 2,
      sync_binlog: 0,
      innodb_flush_method: "nosync",
    };
    const settings = {
      leaseName: "main",
      baseServerId: port * 10,
      mysqld: { ...fast, ...spec.mysqld },
      ...spec.settings,
    };
    await writeMysqldStartupFiles({
      identity: instanceIdentityOf({ ...names, clusterDomain: "test", port }),
      settings: parseAgentSettings(JSON.stringify(settings)),
      ...{ runDirectory: root, agentDirectory: root, temporaryDirectory: root, tlsDirectory: root },
      ...{ rootPasswordFile: `${root}/password`, agentPasswordFile: `${root}/password` },
      ...{ volumeDirectory: `${root}/volume`, userConfigFiles: [], log },
      restoreUid: spec.restoreUid ?? "",
    });
  }
}
