// One instance of a Cluster without a Pod: the files, scripts and programs are the real ones (agent init,
// initialize.sh, mysqld.sh, mysqld, MySQL Shell or its stand-in, the agent with its own ServiceAccount's
// rights); only what the kubelet does is done here. Instance n listens on 127.0.0.1, the first port + n.

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freezeProcess } from "../../fixtures/mysqld/server.ts";
import {
  findServerRoot,
  programCommand,
  type ServerRoot,
} from "../../fixtures/mysqld/server-root.ts";
import { hold, keep, type KeptConnection, query, type Row } from "../../fixtures/mysqld/client.ts";
import { writeMysqldStartupFiles } from "../../src/agent/init/init.ts";
import { renewServerCertificate } from "../../src/agent/init/server-certificate.ts";
import { type Identity, parseAgentSettings } from "../../src/agent/settings.ts";
import { systemClock } from "../../src/base/clock.ts";
import { createAbortError } from "../../src/base/errors.ts";
import { createLogger, type Logger } from "../../src/base/log.ts";
import { configMaps, pods } from "../../src/api/kinds.ts";
import { parseCommandLine } from "../../src/commands/config.ts";
import { connect } from "../../src/kube/client.ts";
import { loadConnection } from "../../src/access/connection.ts";
import {
  type AgentOptions,
  API_REQUEST_TIMEOUT_MS,
  startAgent,
} from "../../src/commands/agent/run.ts";
import { agentKubeconfig } from "./agent-kubeconfig.ts";
import { LIMIT, waitFor, type World } from "./operator-world.ts";
import { readServerPid } from "./server-pid.ts";

export const PASSWORDS = { root: "r'oo\"t\\pw", agent: "agent-pw-0815" };
const CURRENT = { connect, startAgent };
const DIE_WITH_PARENT = existsSync("/usr/bin/setpriv")
  ? ["/usr/bin/setpriv", "--pdeathsig", "KILL", "--"]
  : [];
/** The instances share one host, so each needs an admin port of its own. */
const ADMIN_PORT_OFFSET = 10_000;
const STAND_IN = new URL("../../fixtures/mysqlsh/main.ts", import.meta.url).pathname;
const SHELL = process.env.REAL_MYSQLSH || `${process.execPath} ${STAND_IN}`;

/** A mysqld and what it needs beside it. */
export type ServerProgram = {
  readonly command: readonly string[];
  readonly base: string;
  readonly plugins: string;
};

/** What another process needs to run an instance's agent. It survives JSON. */
export type AgentLaunch = {
  readonly config: AgentOptions;
  readonly identity: Omit<Identity, "endpointOf">;
  readonly firstPort: number;
  readonly kubeconfig: string;
};

/** The node root's. */
export function rootServer(root: ServerRoot): ServerProgram {
  const base = join(root.root, "usr");
  return {
    ...{ base, command: programCommand(root, "usr/sbin/mysqld") },
    plugins: `${base}/lib/mysql/plugin`,
  };
}

export class Instance {
  readonly host: string;
  readonly lines: Record<string, unknown>[] = [];
  readonly #world: World;
  readonly #namespace: string;
  readonly #ordinal: number;
  readonly #port: number;
  readonly #firstPort: number;
  readonly #root: string;
  #server: ChildProcess | undefined;
  #serverOutput = (): string => "";
  #agent: { stop: AbortController; ended: Promise<void> } | undefined;

  private constructor(
    world: World,
    place: { namespace: string; ordinal: number; port: number },
    root: string,
  ) {
    this.#world = world;
    this.#namespace = place.namespace;
    this.#ordinal = place.ordinal;
    this.#firstPort = place.port;
    this.#port = place.port + place.ordinal;
    this.host = "127.0.0.1";
    this.#root = root;
  }

  static async make(
    world: World,
    place: { namespace: string; ordinal: number; port: number },
  ): Promise<Instance> {
    const root = await mkdtemp(join(tmpdir(), `agent-${place.ordinal}-`));
    const instance = new Instance(world, place, root);
    await instance.#makeFolders();
    return instance;
  }

  get pod(): string {
    return `main-${this.#ordinal}`;
  }

  get volumeDirectory(): string {
    return join(this.#root, "volume");
  }

  /** The end of the log of the container `mysql`. */
  get serverLog(): string {
    return this.#serverOutput();
  }

  async #makeFolders(): Promise<void> {
    for (const folder of ["run", "agent", "volume", "config", "bin", "tmp"]) {
      await mkdir(join(this.#root, folder), { recursive: true });
    }
    await writeFile(join(this.#root, "root-password"), PASSWORDS.root);
    await writeFile(join(this.#root, "agent-password"), `${PASSWORDS.agent}\n`);
    const server = findServerRoot();
    await this.useServer(rootServer(server));
    const admin = programCommand(server, "usr/bin/mysqladmin").join(" ");
    await this.#program("mysqladmin", `exec ${admin} "$@"`);
    // Each line of the file `deaths` kills one run after so many seconds.
    const deaths = join(this.#root, "deaths");
    await this.#program(
      "mysqlsh",
      `export NODE_COMPILE_CACHE='${process.env.NODE_COMPILE_CACHE ?? ""}'
seconds=$(head -n 1 ${deaths} 2>/dev/null)
[ -n "$seconds" ] && sed -i 1d ${deaths} && set -- timeout -s KILL "$seconds" ${SHELL} "$@" && exec "$@"
exec ${SHELL} "$@"`,
    );
  }

  /** The next mysqld is this one. */
  async useServer(server: ServerProgram): Promise<void> {
    const mysqld = [
      ...server.command,
      '"$@"',
      ...process.getuid?.() === 0 ? ["--user=root"] : [],
      `--bind-address=${this.host}`,
      `--admin-port=${this.#port + ADMIN_PORT_OFFSET}`,
      `--basedir=${server.base}`,
      `--plugin-dir=${server.plugins}`,
      `--lc-messages-dir=${server.base}/share/mysql`,
      `--character-sets-dir=${server.base}/share/mysql/charsets`,
    ];
    // An option on the command line must come after --defaults-file.
    await this.#program(
      "mysqld",
      `while [ -e ${this.#root}/start-gate ]; do sleep 0.2; done
exec ${[...DIE_WITH_PARENT, ...mysqld].join(" ")}`,
    );
  }

  /** Makes mysqld's next start last until the returned function is called. */
  async delayStart(): Promise<() => Promise<void>> {
    const gate = join(this.#root, "start-gate");
    await writeFile(gate, "");
    return () => rm(gate);
  }

  async #program(name: string, body: string): Promise<void> {
    await writeFile(join(this.#root, "bin", name), `#!/bin/sh\n${body}\n`, { mode: 0o755 });
  }

  #identity(podUid: string): Identity {
    return {
      clusterName: "main",
      namespace: this.#namespace,
      podName: this.pod,
      podUid,
      ordinal: this.#ordinal,
      local: { host: this.host, port: this.#port },
      admin: { host: this.host, port: this.#port + ADMIN_PORT_OFFSET },
      endpointOf: (ordinal) => ({ host: "127.0.0.1", port: this.#firstPort + ordinal }),
    };
  }

  #config(): AgentOptions {
    const at = (name: string): string => join(this.#root, name);
    const command = parseCommandLine({
      args: [
        "agent",
        "run",
        "--cluster-name=main",
        `--namespace=${this.#namespace}`,
        `--hostname=${this.pod}`,
        "--address=127.0.0.1",
        "--healthcheck-port=0",
        `--run-directory=${at("run")}`,
        `--agent-directory=${at("agent")}`,
        `--volume-directory=${at("volume")}`,
        `--config-directory=${at("config")}`,
        `--user-config-file=${at("user.cnf")}`,
        `--root-password-file=${at("root-password")}`,
        `--agent-password-file=${at("agent-password")}`,
        `--ca-directory=${at("ca")}`,
        `--mysql-port=${this.#port}`,
      ],
      env: {},
      readFile: () => undefined,
    });
    if (command.type !== "agentRun") throw new Error("not the agent's configuration");
    return { ...command.config, env: { PATH: `${at("bin")}:${process.env.PATH}` } };
  }

  /** What the init containers do. */
  async initialise(log: Logger): Promise<void> {
    const settings = parseAgentSettings(await this.#settings());
    await this.renewCertificate(systemClock.now());
    await writeMysqldStartupFiles({
      ...this.#config(),
      identity: this.#identity(""),
      settings,
      temporaryDirectory: join(this.#root, "tmp"),
      userConfigFiles: [],
      log,
    });
    const { code, output } = await this.#script("initialize.sh").ended;
    if (code !== 0) throw new Error(`initialize.sh ended with ${code}:\n${output()}`);
  }

  /** Issues the server's certificate as of `now`, if the instance mounts a CA. */
  async renewCertificate(now: number): Promise<void> {
    await renewServerCertificate({ ...this.#config(), identity: this.#identity("") }, now);
  }

  /** A path in the instance's folder, which has the Pod's mounts, such as ca/ca.crt. */
  pathOf(name: string): string {
    return join(this.#root, name);
  }

  async #settings(): Promise<string> {
    const ref = { namespace: this.#namespace, name: "main-config" };
    const map = await this.#world.client.of(configMaps).get(ref, LIMIT);
    const text = map?.data?.["cluster.json"];
    if (text === undefined) throw new Error("the operator has not made main-config yet");
    await writeFile(join(this.#root, "config", "cluster.json"), text);
    return text;
  }

  #script(name: string) {
    // Nothing outlives a test that was killed: the script dies with this process, mysqld with the script.
    const command = [...DIE_WITH_PARENT, "/bin/sh", join(this.#root, "run", name)];
    const child = spawn(command[0] ?? "", command.slice(1), {
      env: { PATH: `${join(this.#root, "bin")}:${process.env.PATH}` },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let text = "";
    const keep = (chunk: unknown): void => {
      if (process.env.AGENT_LOG) console.error(this.pod, String(chunk).trimEnd());
      text = (text + String(chunk)).slice(-200_000);
    };
    child.stdout.on("data", keep);
    child.stderr.on("data", keep);
    const output = (): string => text;
    const ended = new Promise<{ code: number | null; output: () => string }>((resolve) => {
      child.once("exit", (code) => resolve({ code, output }));
    });
    return { child, ended, output };
  }

  /** The container `mysql`. */
  startServer(): void {
    const { child, ended, output } = this.#script("mysqld.sh");
    this.#server = child;
    this.#serverOutput = output;
    ended.then(({ output }) => writeFile(join(this.#root, "mysqld.log"), output())).catch(() => {});
  }

  /** As the kubelet does: mysqld.sh gives up after five kills, and is then started again. */
  restartContainerAfterKills(exitCode = 137, nextExitCode = 137): void {
    this.#server?.once("exit", (code) => {
      if (code !== exitCode || this.#agent === undefined) return;
      this.startServer();
      this.restartContainerAfterKills(nextExitCode, nextExitCode);
    });
  }

  /** SIGKILL of mysqld alone; the loop starts it again. */
  async killServer(): Promise<void> {
    await this.signalServer("SIGKILL");
  }

  async signalServer(signal: "SIGKILL" | "SIGSEGV" | "SIGSTOP" | "SIGCONT"): Promise<void> {
    const pid = await readServerPid(this.#root);
    if (signal === "SIGSTOP") await freezeProcess(pid);
    else process.kill(pid, signal);
  }

  /** As the kubelet stops a container: SIGTERM to the script, and waits. */
  async stopServer(): Promise<number | null> {
    const child = this.#server;
    if (child === undefined || child.exitCode !== null) return child?.exitCode ?? null;
    const ended = new Promise<number | null>((resolve) => child.once("exit", resolve));
    child.kill("SIGTERM");
    const code = await ended;
    this.#server = undefined;
    return code;
  }

  async describeAgent(): Promise<AgentLaunch> {
    const ref = { namespace: this.#namespace, name: this.pod };
    const pod = await this.#world.client.of(pods).get(ref, LIMIT);
    return {
      config: this.#config(),
      identity: this.#identity(pod?.metadata.uid ?? ""),
      firstPort: this.#firstPort,
      kubeconfig: await agentKubeconfig(this.#world, this.#namespace, this.#root),
    };
  }

  /** The container `agent`, with the rights of its ServiceAccount. `source` is a release's folder. */
  async startAgent(source?: string): Promise<void> {
    const { connect, startAgent } = source === undefined ? CURRENT : {
      ...await import(`${source}/src/kube/client.ts`),
      ...await import(`${source}/src/commands/agent/run.ts`),
    } as typeof CURRENT;
    const { config, identity: { podUid }, kubeconfig } = await this.describeAgent();
    const log = createLogger({
      level: "debug",
      format: "json",
      clock: systemClock,
      write: (line) => {
        this.lines.push(JSON.parse(line));
        if (process.env.AGENT_LOG) console.error(this.pod, line);
      },
    });
    const client = connect(
      await loadConnection({
        kubeconfig,
        env: {},
        log,
        clock: systemClock,
      }),
      { userAgent: "agent", limitMs: API_REQUEST_TIMEOUT_MS, log, clock: systemClock },
    );
    const stop = new AbortController();
    const settings = parseAgentSettings(await this.#settings());
    const identity = this.#identity(podUid);
    const parts = { config, settings, identity, client, log, clock: systemClock };
    const ended = startAgent(parts, stop.signal).finally(() => client.close());
    this.#agent = { stop, ended };
  }

  async stopAgent(): Promise<void> {
    this.#agent?.stop.abort(createAbortError("SIGTERM"));
    await this.#agent?.ended;
    this.#agent = undefined;
  }

  /** The address of the agent's probes. */
  async url(path: string): Promise<string> {
    await waitFor(`${this.pod}'s agent listens`, 10_000, () => {
      return Promise.resolve(this.lines.some(({ msg }) => msg === "agent started") || "not yet");
    });
    const port = this.lines.findLast(({ msg }) => msg === "agent started")?.port;
    return `http://127.0.0.1:${port}${path}`;
  }

  /** The error for a refused connection quotes the server's log, which the teardown deletes. */
  sql(statement: string): Promise<Row[]> {
    return query(this.#login, statement).catch((error) => {
      if (error.code === "ECONNREFUSED") {
        error.message += `; ${this.pod} last logged:\n${this.#serverOutput().slice(-4000)}`;
      }
      throw error;
    });
  }

  /** Statements in turn on one connection. */
  async session(statements: string[]): Promise<void> {
    (await hold(this.#login, statements))();
  }

  /** A client with this account that stays connected. */
  connection(account: { user: string; password: string }): Promise<KeptConnection> {
    return keep({ ...this.#login, ...account });
  }

  get #login() {
    return { host: this.host, port: this.#port, user: "root", password: PASSWORDS.root };
  }

  /** The next runs of MySQL Shell are killed, each after so many seconds. */
  async killShellAfter(...seconds: number[]): Promise<void> {
    await writeFile(join(this.#root, "deaths"), `${seconds.join("\n")}\n`);
  }

  /** What another Secret of the agents would be mounted as. */
  async changeAgentPassword(password: string): Promise<void> {
    await writeFile(join(this.#root, "agent-password"), `${password}\n`);
  }

  /** A new volume, as after the loss of the old one. */
  async loseVolume(): Promise<void> {
    await rm(join(this.#root, "volume"), { recursive: true, force: true });
    await mkdir(join(this.#root, "volume"));
  }

  async destroy(): Promise<void> {
    await this.stopAgent().catch(() => {});
    const child = this.#server;
    if (child?.exitCode === null) {
      const ended = new Promise((resolve) => child.once("exit", resolve));
      child.kill("SIGTERM");
      await this.killServer().catch(() => {});
      await ended;
    }
    await rm(this.#root, { recursive: true, force: true, maxRetries: 5 });
  }
}
