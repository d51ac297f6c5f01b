// Three members with a writer, and the clients that get in the way of a switchover. Shared by the test,
// which asserts outcomes, and scripts/bench/switchover.ts, which measures the pause in writes.

import { existsSync } from "node:fs";
import { readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { PassThrough } from "node:stream";
import { setTimeout as pause } from "node:timers/promises";
import { type Connection, createConnection } from "mysql2/promise";
import { POD_NAME_LABEL } from "../../src/agent/publish/roles.ts";
import { clusters } from "../../src/api/group.ts";
import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { pods, services } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION, SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { FORM_MS, HEAL_MS, startInstances, untilHealthy, untilIdle } from "./agent-cluster.ts";
import { drain, runDirectoryOf } from "./agent-drain.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { LIMIT, type RunningOperator, waitFor, World } from "./operator-world.ts";

export const MAX_CONNECTIONS = 60;
export const NAMESPACE = "switchover";
export const ACCOUNTS = { app: "app-pw", writer: "writer-pw", root: PASSWORDS.root };
export type User = keyof typeof ACCOUNTS;

/** Each runs for longer than any test. None has changed a row, so MySQL itself would not end it. */
export const STATEMENTS = {
  "ALTER TABLE":
    "ALTER TABLE app.altered ADD h CHAR(128) AS (SHA2(REPEAT(id, 9000000), 512)) STORED",
  UPDATE: "UPDATE app.updated SET v = 1 WHERE SLEEP(1000)",
  DELETE: "DELETE FROM app.deleted WHERE SLEEP(1000)",
  "LOAD DATA": "LOAD DATA LOCAL INFILE 'endless' INTO TABLE app.loaded",
  "LOCK TABLES": "LOCK TABLES app.locked WRITE",
};
const TABLES = ["altered", "updated", "deleted", "loaded", "locked"];

type Test = { teardown(run: () => Promise<void>): void };
export type Running = { readonly id: number; isOver(): boolean };

export class SwitchoverStage {
  readonly world: World;
  readonly operator: RunningOperator;
  readonly instances: readonly Instance[];
  /** Ids of the rows whose INSERT was acknowledged. */
  readonly acknowledged: number[] = [];
  readonly #port: number;
  readonly #connections = new Set<Connection>();
  readonly #writers = new Map<Instance, Connection>();
  #times: number[] = [];
  #isStopped = false;

  /** The operator believes the reports, and emits Events for them, only with `runsPods`. */
  static async start(
    t: Test,
    port: number,
    { runsPods = false, maxConnections = MAX_CONNECTIONS } = {},
  ): Promise<SwitchoverStage> {
    const world = await World.start(t);
    const operator = world.operator(t);
    const spec = { mysqld: { max_connections: maxConnections, local_infile: "ON" } };
    const prepare = ({ pod }: Instance) =>
      world.pretendOnline(NAMESPACE, pod, { state: "Starting", quorum: false, hasData: false });
    const place = { namespace: NAMESPACE, members: 3, port, spec, ...runsPods && { prepare } };
    const stage = new SwitchoverStage(
      { world, operator, port },
      await startInstances(t, world, place),
    );
    await untilHealthy(world, NAMESPACE, FORM_MS);
    await (await stage.primary()).session([
      "CREATE DATABASE app",
      ...["t", ...TABLES].map((name) => `CREATE TABLE app.${name} (id INT PRIMARY KEY, v INT)`),
      "SET cte_max_recursion_depth = 20000",
      `INSERT INTO app.altered (id) WITH RECURSIVE r AS
         (SELECT 1 i UNION ALL SELECT i + 1 FROM r WHERE i < 20000) SELECT i FROM r`,
      "INSERT INTO app.updated (id) VALUES (1)",
      "INSERT INTO app.deleted (id) VALUES (1)",
      "CREATE USER app IDENTIFIED BY 'app-pw', writer IDENTIFIED BY 'writer-pw'",
      "GRANT ALL ON app.* TO app, writer",
    ]);
    const writing = stage.#write();
    t.teardown(async () => {
      stage.#isStopped = true;
      for (const connection of stage.#connections) connection.destroy();
      await Promise.race([writing, pause(1_000)]);
    });
    await stage.settle();
    return stage;
  }

  private constructor(
    { operator, port, world }: { world: World; operator: RunningOperator; port: number },
    instances: readonly Instance[],
  ) {
    this.operator = operator;
    this.world = world;
    this.instances = instances;
    this.#port = port;
  }

  /** The member that the primary Service selects. During a switchover, that is the target. */
  async primary(): Promise<Instance> {
    const ref = { namespace: NAMESPACE, name: "main-primary" };
    const service = await this.world.client.of(services).get(ref, LIMIT);
    const name = service?.spec.selector?.[POD_NAME_LABEL];
    const found = this.instances.find(({ pod }) => pod === name);
    if (found === undefined) throw new Error(`the primary Service selects ${name}`);
    return found;
  }

  endpointOf(instance: Instance): { host: string; port: number } {
    return { host: instance.host, port: this.#port + this.instances.indexOf(instance) };
  }

  after(instance: Instance): Instance {
    return this.instances[(this.instances.indexOf(instance) + 1) % 3] as Instance;
  }

  /** Waits until the group is healthy and idle, and the writer is connected to every member. */
  async settle(): Promise<void> {
    await untilHealthy(this.world, NAMESPACE, HEAL_MS);
    await untilIdle(this.world, NAMESPACE);
    for (const instance of this.instances) {
      await waitFor(`${instance.pod} admits the writer`, HEAL_MS, async () => {
        await (await this.#writerAt(instance)).ping();
        return true;
      });
    }
    await this.untilWritten();
    this.#times = [];
    await this.untilWritten();
  }

  async untilWritten(): Promise<void> {
    const before = this.acknowledged.length;
    await waitFor(
      "a write is acknowledged",
      HEAL_MS,
      () => Promise.resolve(this.acknowledged.length > before + 1 || "none"),
    );
  }

  /** The longest time without an acknowledged write since `settle`. */
  get longestPauseMs(): number {
    return Math.max(...this.#times.map((at, n) => at - (this.#times[n - 1] ?? at)));
  }

  /** Starts a statement, and returns when the server runs it or holds its lock. */
  async run(instance: Instance, sql: string, user: User = "app"): Promise<Running> {
    const connection = await this.connect(instance, user);
    const id = connection.threadId;
    let isOver = false;
    connection.on("error", () => isOver = true);
    connection.on("end", () => isOver = true);
    const result = connection.query({ sql, infileStreamFactory: () => new PassThrough() });
    if (/^(LOCK|FLUSH)/.test(sql)) await result;
    else {
      result.then(() => isOver = true, () => isOver = true);
      await waitFor("the statement runs", HEAL_MS, async () => {
        const rows = await instance.sql(
          `SELECT 1 FROM performance_schema.processlist WHERE ID = ${id} AND INFO IS NOT NULL`,
        );
        return rows.length > 0 || isOver || "not yet";
      });
      if (isOver) await result;
    }
    return { id, isOver: () => isOver };
  }

  /**
   * The same for an application that retries at once, until the statement is refused. So the statement
   * is running, and is young, when a switchover begins.
   */
  async retry(instance: Instance, sql: string, user: User = "app"): Promise<Running> {
    let running = await this.run(instance, sql, user);
    const again = async (): Promise<void> => {
      while (!this.#isStopped && await this.primary() === instance) {
        if (running.isOver()) running = await this.run(instance, sql, user);
        await pause(20);
      }
    };
    again().catch(() => {}); // refused: the switchover has begun
    return { id: running.id, isOver: () => running.isOver() };
  }

  /** A leaking pool: it takes every connection, and each that becomes free. The result ends it. */
  async fill(instance: Instance, user: User): Promise<() => Promise<void>> {
    const taken: Connection[] = [];
    let [isRefused, isEnded] = [false, false];
    const leaking = (async () => {
      while (!isEnded && !this.#isStopped) {
        try {
          taken.push(await this.connect(instance, user));
        } catch (error) {
          isRefused ||= [1040, 1203].includes((error as { errno: number }).errno);
          await pause(50);
        }
      }
    })();
    await waitFor(
      `${instance.pod} is full`,
      HEAL_MS,
      () => Promise.resolve(isRefused || "not yet"),
    );
    return async () => {
      isEnded = true;
      await leaking;
      for (const connection of taken) connection.destroy();
    };
  }

  async annotate(annotations: Record<string, string | null>): Promise<void> {
    const ref = { namespace: NAMESPACE, name: "main" };
    await this.world.client.of(clusters).patch(ref, { body: { metadata: { annotations } } }, LIMIT);
  }

  request({ pod }: Instance): Promise<void> {
    return this.annotate({ [SET_PRIMARY_ANNOTATION]: pod });
  }

  /** Waits until that member takes the writes, and withdraws the request as the operator would. */
  async untilPrimary(instance: Instance): Promise<void> {
    await waitFor(
      `${instance.pod} is the primary`,
      HEAL_MS,
      async () =>
        await this.primary() === instance && (await this.reportOf(instance))?.role === "primary" ||
        JSON.stringify(await this.reportOf(await this.primary())),
    );
    await this.untilWritten();
    await this.annotate({ [SET_PRIMARY_ANNOTATION]: null });
  }

  /** Drains the member; a new agent then lets clients in again. `runDirectory`: see `drain`. */
  async drain(instance: Instance, runDirectory?: string): Promise<string> {
    const result = await drain(instance, runDirectory);
    await this.untilWritten();
    await instance.stopAgent();
    await instance.startAgent();
    return result;
  }

  async reportOf({ pod: name }: Instance) {
    const pod = await this.world.client.of(pods).get({ namespace: NAMESPACE, name }, LIMIT);
    return parseInstanceReport(pod?.metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
  }

  /** The message of the member's finding, as soon as it has one that contains `text`. */
  async untilFinding(instance: Instance, reason: string, text = ""): Promise<string> {
    let message: string | undefined;
    await waitFor(`${instance.pod} reports ${reason} ${text}`, HEAL_MS, async () => {
      const { findings = [] } = await this.reportOf(instance) ?? {};
      message = findings.find((one) => one.reason === reason && one.message.includes(text))
        ?.message;
      return message !== undefined || JSON.stringify(findings);
    });
    return message ?? "";
  }

  /**
   * Runs `begin`, then `between` after the agent's last check and before MySQL Shell starts.
   * `between` gets a function that makes the Shell fail.
   */
  async beforeShell<T>(
    instance: Instance,
    { begin, between }: {
      begin: () => Promise<void>;
      between: (killShell: () => void) => Promise<T>;
    },
  ): Promise<T> {
    const shell = join(await runDirectoryOf(instance), "../bin/mysqlsh");
    await rename(shell, `${shell}.real`);
    const gate =
      `echo $$ > $0.pid; : > $0.waits; timeout 60 sh -c "while [ -e $0.waits ]; do sleep 0.02; done"`;
    await writeFile(shell, `#!/bin/sh\n${gate}\nexec $0 "$@"\n`, { mode: 0o755 });
    try {
      await begin();
      await waitFor(
        "the agent starts MySQL Shell",
        HEAL_MS,
        () => Promise.resolve(existsSync(`${shell}.waits`) || "not yet"),
      );
      const pid = Number(await readFile(`${shell}.pid`, "utf8"));
      return await between(() => process.kill(pid, "SIGKILL"));
    } finally {
      await rename(`${shell}.real`, shell);
      await rm(`${shell}.waits`, { force: true });
    }
  }

  /** Acknowledged rows that a member lacks once it has caught up. */
  async lostRows(): Promise<string[]> {
    const expected = [...this.acknowledged];
    const [{ gtids } = {}] = await (await this.primary()).sql(
      "SELECT @@global.gtid_executed gtids",
    );
    const lost: string[] = [];
    for (const instance of this.instances) {
      await instance.sql(`SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 60)`);
      const rows = new Set((await instance.sql("SELECT id FROM app.t")).map(({ id }) => id));
      lost.push(...expected.filter((id) => !rows.has(id)).map((id) => `${instance.pod}: ${id}`));
    }
    return lost;
  }

  async #write(): Promise<void> {
    let primary: Instance | undefined;
    for (let id = 1; !this.#isStopped; id++) {
      try {
        primary ??= await this.primary();
        await (await this.#writerAt(primary)).query(`INSERT INTO app.t (id) VALUES (${id})`);
        this.acknowledged.push(id);
        this.#times.push(performance.now());
      } catch {
        primary = undefined; // an application tries again, through the Service
      }
      await pause(50);
    }
  }

  async #writerAt(instance: Instance): Promise<Connection> {
    const known = this.#writers.get(instance);
    if (known !== undefined && await known.ping().then(() => true, () => false)) return known;
    const connection = await this.connect(instance, "writer");
    this.#writers.set(instance, connection);
    return connection;
  }

  async connect(instance: Instance, user: User): Promise<Connection> {
    const connection = await createConnection({
      ...this.endpointOf(instance),
      user,
      password: ACCOUNTS[user],
      ssl: { rejectUnauthorized: false },
    });
    connection.on("error", () => this.#connections.delete(connection));
    this.#connections.add(connection);
    return connection;
  }
}
