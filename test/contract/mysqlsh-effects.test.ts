// Behaviour that recordings cannot show: a new volume at a member's address, two concurrent
// rejoins, injected faults, signals and unsupported commands. Also replays the multi-primary
// recordings.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { rm } from "node:fs/promises";
import t, { type Test } from "tap";
import { USED } from "./mysqlsh-cases.ts";
import { PROGRAM, standInOnly } from "./mysqlsh-program.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);
// The two clusters share nothing; one of them waits a minute for a join that must fail.
t.jobs = 2;

const FAULTS = { buffered: true, ...standInOnly("its faults on demand") };

t.test(
  "the stand-in handles a replaced volume, injected faults, SIGINT and concurrent rejoins",
  FAULTS,
  async (t) => {
    const stage = await openStage(t, 10_070);
    await stage.formCluster([4101, 4102, 4103]);
    await replaceVolume(t, stage);
    await faultsAndSignals(t, stage);
    await concurrentRejoins(t, stage);
  },
);

/** Runs a command on the first member; returns the outcome. */
function run(stage: Stage, command: string[], faults = "") {
  const login = ["--defaults-file=/t/pw.cnf", "--no-wizard", "--json=raw", "--host=127.0.0.1"];
  return stage.run([...login, "--port=4101", "--", ...command], {
    env: { MYSQLSH_FAULTS: faults },
  });
}

async function replaceVolume(t: Test, stage: Stage): Promise<void> {
  await stage.server(4103).kill();
  await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 2, "= 2");
  await stage.start(4103);
  const again = await run(stage, ["cluster", "add-instance", "127.0.0.1:4103"]);
  t.equal(again.exitCode, 1, "a new volume at a registered address is not added");
  await stage.shell(4101, "cluster", "remove-instance", "127.0.0.1:4103", "--force");
  const join = ["127.0.0.1:4103", "--recoveryMethod=incremental"];
  await stage.shell(4101, "cluster", "add-instance", ...join);
}

async function faultsAndSignals(t: Test, stage: Stage): Promise<void> {
  const refused = await run(stage, ["cluster", "fence-writes"]);
  t.equal(refused.exitCode, 70, "a command of the real Shell that is not here");
  t.match(refused.stderr, /does not support the operation 'cluster fence-writes'/);
  const marker = await stage.file("malformed", "");
  const fault = `malformed-json=${marker}`;
  const broken = await run(stage, ["cluster", "status"], fault);
  t.throws(() => JSON.parse(broken.stdout), "malformed JSON once");
  const whole = await run(stage, ["cluster", "status"], fault);
  t.equal((JSON.parse(whole.stdout) as { clusterName: string }).clusterName, "c1", "and no more");
  const options = await stage.file("int.cnf", "[client]\nuser=root\npassword=rootpw\n");
  const port = stage.server(4101).port;
  const [program, ...first] = PROGRAM;
  const login = [`--defaults-file=${options}`, "--no-wizard", "--json=raw", "--host=127.0.0.1"];
  const command = ["cluster", "set-instance-option", `127.0.0.1:${port}`, "memberWeight", "50"];
  const child = spawn(program, [
    ...first,
    ...login,
    `--port=${port}`,
    "--",
    ...command,
  ], { env: { MYSQLSH_FAULTS: "hold-locks=1500" }, stdio: ["ignore", "pipe", "ignore"] });
  let output = "";
  child.stdout.on("data", (chunk) => output += chunk);
  child.stdout.once("data", () => child.kill("SIGINT"));
  const [code, signal] = await once(child, "exit");
  t.strictSame([code, signal], [null, "SIGINT"], "SIGINT ends the process after the operation");
  t.match(output, /Successfully set the value of 'memberWeight'/, "which was finished");
}

/**
 * Two members rejoin at once. The second call changes the recovery accounts while the first runs.
 */
async function concurrentRejoins(t: Test, stage: Stage): Promise<void> {
  for (const port of [4102, 4103]) await stage.manualStart(port);
  await Promise.all([4102, 4103].map((port) => stage.server(port).restart()));
  const held = await stage.file("held", "");
  const rejoin = ["cluster", "rejoin-instance", "127.0.0.1:4102"];
  const first = run(stage, rejoin, `delay-start=${held}`);
  await stage.eventuallyUses(4101, "mysql_innodb_cluster_3002");
  await stage.shell(4101, "cluster", "rejoin-instance", "127.0.0.1:4103");
  await rm(held);
  const outcome = await first;
  t.equal(outcome.exitCode, 1, "the first rejoin fails");
  t.match(outcome.stdout, /Group Replication failed to start: MySQL Error 3092 \(HY000\)/);
  const [row] = await stage.server(4102).query("SELECT @@super_read_only locked");
  t.equal(row!.locked, 0, "and leaves its server writable");
  await stage.shell(4101, ...rejoin);
}

t.test("transcripts L40 to L44: multi-primary", { buffered: true }, async (t) => {
  const stage = await openStage(t, 10_080, true);
  await Promise.all([4101, 4102].map((port) => stage.start(port)));
  const refused = await run(stage, ["dba", "create-cluster", "main", "--multiPrimary"]);
  t.equal(refused.exitCode, 1, "needs to be confirmed");
  await stage.play(t, USED.severalPrimaries, { L44: () => stage.server(4102).restart() });
  t.strictSame(stage.replayed, USED.severalPrimaries);
  for (const port of [4101, 4102]) {
    const [row] = await stage.server(port).query("SELECT @@super_read_only locked");
    t.equal(row!.locked, 0, `${port} takes writes`);
  }
});
