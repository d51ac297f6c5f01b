// The second half of demo.sh, once the operator runs: applies the example, shows its members
// starting, runs a client through a switchover, and prints the members. The arguments are the
// kubectl command to use. After a failure, it saves the Cluster's state in the file DEMO_LOG.

import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { performance } from "node:perf_hooks";
import process from "node:process";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import type { Cluster } from "../src/api/cluster/cluster.ts";

const KUBECTL = process.argv.slice(2);
const IS_LOCAL_CLUSTER = KUBECTL[0] !== "kubectl";
// With a non-default PREFIX, every printed command must set it too.
const PREFIX_ASSIGNMENT = process.env["PREFIX"] ? `PREFIX=${process.env["PREFIX"]} ` : "";
const PRINTED_KUBECTL = `${IS_LOCAL_CLUSTER ? `${PREFIX_ASSIGNMENT}./` : ""}${KUBECTL.join(" ")}`;
const NAMESPACE = "demo";
const NAME = "main";
const EXAMPLE = "deploy/examples/cluster.yaml";
const APPLICATION = "deploy/examples/application/client.yaml";
/** Other clusters first pull the server's image. */
const READY_TIMEOUT_MS = IS_LOCAL_CLUSTER ? 300_000 : 900_000;

const started = Number(process.env["STARTED"] || 0) * 1000 || Date.now();
function say(text: string): void {
  const seconds = Math.floor((Date.now() - started) / 1000);
  process.stderr.write(`${String(seconds).padStart(4)} s  ${text}\n`);
}

/** Runs kubectl and returns its output. @throws with its error output if it fails */
function kubectl(args: readonly string[], input = ""): string {
  const [file = "", ...first] = KUBECTL;
  const result = spawnSync(file, [...first, ...args], { input, encoding: "utf8", timeout: 60_000 });
  if (result.status === 0) return result.stdout;
  throw new Error(
    `kubectl ${args.join(" ")} failed: ${result.stderr || result.error?.message || ""}`,
  );
}

/** Yields each version of the Cluster that `kubectl get --watch` prints. */
async function* states(signal: AbortSignal): AsyncGenerator<Cluster> {
  const [file = "", ...first] = KUBECTL;
  const args = ["-n", NAMESPACE, "get", "mysqlclusters", NAME, "--watch", "-o", "json"];
  const child = spawn(file, [...first, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    signal,
    killSignal: "SIGKILL",
  });
  child.on("error", () => {}); // the final abort; any other failure ends the output
  let text = "";
  for await (const line of createInterface({ input: child.stdout })) {
    text += line;
    if (line !== "}") continue;
    yield JSON.parse(text) as Cluster;
    text = "";
  }
}

function describe(cluster: Cluster): string {
  const instances = (cluster.status?.instances ?? []).map((instance) =>
    `${instance.name} ${instance.state}${instance.role ? ` (${instance.role})` : ""}`
  );
  return instances.join("   ") || "the operator is creating the objects";
}

/** Prints each change until the Cluster is Ready. Returns how long that took, in milliseconds. */
async function untilReady(applied: number): Promise<number> {
  const limit = AbortSignal.timeout(READY_TIMEOUT_MS);
  const done = new AbortController();
  let shown = "";
  let cause = "it has no status";
  for await (const cluster of states(AbortSignal.any([limit, done.signal]))) {
    const since = performance.now() - applied;
    const text = describe(cluster);
    if (text !== shown) say(`${(since / 1000).toFixed(1).padStart(6)} s  ${text}`);
    shown = text;
    const ready = cluster.status?.conditions?.find((condition) => condition.type === "Ready");
    const { instances = [], warnings = [] } = cluster.status ?? {};
    const details = [ready, ...instances, ...warnings].flatMap((one) => one?.message ?? []);
    if (ready !== undefined) cause = `${ready.reason}: ${details.join(". ")}`;
    if (ready?.status === "True") {
      done.abort();
      return since;
    }
  }
  const end = limit.aborted ? `within ${READY_TIMEOUT_MS / 1000} s` : "when kubectl's watch ended";
  throw new Error(`the Cluster was not Ready ${end}: ${cause}`);
}

const namespace = {
  apiVersion: "v1",
  kind: "Namespace",
  metadata: { name: NAMESPACE, labels: { "pod-security.kubernetes.io/enforce": "restricted" } },
};

const QUERY = "SELECT member_host, member_state, member_role " +
  "FROM performance_schema.replication_group_members";
const CLIENT = ["-c", "mysql", "--", "mysql"];
const PRIMARY = ["-h", `${NAME}-primary`, "-u", "root"];

/** Runs the query through the primary Service. The password is passed on standard input. */
function queryPrimary(): string {
  const secret = ["-n", NAMESPACE, "get", "secret", `${NAME}-root-password`];
  const encoded = kubectl([...secret, "-o", "jsonpath={.data.password}"]);
  const password = Buffer.from(encoded, "base64").toString("utf8");
  const exec = ["-n", NAMESPACE, "exec", "-i", `${NAME}-0`, ...CLIENT];
  const args = [...exec, "--defaults-file=/dev/stdin", ...PRIMARY, "-t", "-e", QUERY];
  return kubectl(args, `[client]\npassword="${password}"\n`);
}

/** The closing text: the Cluster's status, and its members as MySQL lists them. */
function renderSummary(readyMs: number): string {
  return `
apply -> Ready=True: ${(readyMs / 1000).toFixed(1)} s

$ ${PRINTED_KUBECTL} -n ${NAMESPACE} get mysqlclusters
${kubectl(["-n", NAMESPACE, "get", "mysqlclusters"])}
$ mysql> ${QUERY};
${queryPrimary()}`;
}

/** The example manifest, with the version from MYSQL_VERSION if that is set. */
function example(): string {
  const patch = JSON.stringify({ spec: { version: process.env["MYSQL_VERSION"] || undefined } });
  return kubectl(["patch", "--local", "-f", EXAMPLE, "--type=merge", "-p", patch, "-o", "json"]);
}

const inNamespace = (...args: string[]): string => kubectl(["-n", NAMESPACE, ...args]);
const statusOf = (field: string): string =>
  inNamespace("get", "mysqlcluster", NAME, "-o", `jsonpath={.status.${field}}`);

/** Waits until the client has written ten rows on this member. Returns the lines of its log. */
async function untilClientWritesOn(member: string): Promise<string[]> {
  let log: string[] = [];
  for (const start = Date.now(); Date.now() - start < READY_TIMEOUT_MS; await pause(1_000)) {
    const isRunning =
      inNamespace("get", "pod/visits", "-o", "jsonpath={.status.phase}") === "Running";
    log = isRunning ? inNamespace("logs", "visits").trim().split("\n") : [];
    if (log.filter((line) => line.endsWith(`\t${member}`)).length >= 10) return log;
  }
  throw new Error(`the Pod visits does not write on ${member}; its last line: ${log.at(-1)}`);
}

/** Also drops its database and account, so that the tutorial can create them. */
function removeApplication(): void {
  const objects = ["mysqluser/visits", "mysqldatabase/visits"];
  inNamespace("delete", "pod/visits");
  inNamespace("patch", ...objects, "--type=merge", "-p", '{"spec":{"deletionPolicy":"Delete"}}');
  inNamespace("delete", ...objects);
}

/** Runs the example application through a switchover, and returns its log around that moment. */
async function showApplication(): Promise<string> {
  say(`kubectl -n ${NAMESPACE} apply -f ${APPLICATION}`);
  const manifest = readFileSync(APPLICATION, "utf8");
  kubectl(
    ["-n", NAMESPACE, "apply", "-f", "-"],
    manifest.replace(/(?<= image: ).*/, statusOf("image")),
  );
  const before = statusOf("primary");
  const after = before === `${NAME}-2` ? `${NAME}-0` : `${NAME}-2`;
  await untilClientWritesOn(before);
  say(`switchover from ${before} to ${after}, while the client writes`);
  inNamespace(
    "annotate",
    "--overwrite",
    "mysqlcluster",
    NAME,
    `mysql.oracle.com/set-primary=${after}`,
  );
  const log = await untilClientWritesOn(after);
  removeApplication();
  const from = log.findLastIndex((line) => line.endsWith(`\t${before}`)) - 2;
  const to = log.findIndex((line) => line.endsWith(`\t${after}`)) + 3;
  return `\n$ ${PRINTED_KUBECTL} -n ${NAMESPACE} logs visits\n${log.slice(from, to).join("\n")}\n`;
}

/** Saves what explains a failure, because demo.sh then removes the cluster. */
function saveState(file: string): void {
  const members = `v1alpha1.mysql.oracle.com/cluster=${NAME}`;
  const sections = [
    ["describe", "mysqlclusters,pods,persistentvolumeclaims"],
    ["logs", "-l", members, "--all-containers", "--prefix", "--tail=200", "--ignore-errors"],
  ].map((args) => {
    try {
      return inNamespace(...args);
    } catch (error) {
      return (error as Error).message;
    }
  });
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, sections.join("\n"));
}

try {
  kubectl(["apply", "-f", "-"], JSON.stringify(namespace));
  say(`kubectl -n ${NAMESPACE} apply -f ${EXAMPLE}`);
  kubectl(["-n", NAMESPACE, "apply", "-f", "-"], example());
  const readyMs = await untilReady(performance.now());
  process.stdout.write(await showApplication());
  process.stdout.write(renderSummary(readyMs));
} catch (error) {
  process.stderr.write(`error: ${(error as Error).message.trim()}\n`);
  process.exitCode = 1;
  const log = process.env["DEMO_LOG"];
  if (log) {
    saveState(log);
    process.stderr.write(`The Cluster's state and its members' logs are in ${log}\n`);
  }
}
