// `bench.sh watch`: the CPU and memory that a client needs to cache 10,000 Pods of a real API
// server and follow their changes. Ours is compared with client-go and
// @kubernetes/client-node. The server and the clients share the CPUs, so CPU time is compared, not
// wall time.
//
// In each run, the clients take turns as separate processes: each one syncs and then processes a
// burst of changes. After both phases its cache must match the server's list, or the run fails. The
// order of the clients rotates from run to run.

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { type RealApiServer, startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import { type ClientCommand, ClientProcess } from "./client-process.ts";
import {
  CLIENT_NODE,
  clientCommands,
  NODE,
  type Options,
  OURS,
  programOf,
  PROTOBUF,
  readOptions,
  TYPED,
} from "./clients.ts";
import { StoredPods } from "./etcd.ts";
import { captureLines, fill, serverDigest } from "./load.ts";
import { NAMESPACE } from "./pods.ts";
import { clientTable, judge, type Sample, type Target, verdictTable } from "./report.ts";
import { dayAndMachine } from "./usage.ts";

const PARSE = "JSON.parse alone";
const CAPTURED_LINES = 2000;

const TARGETS: readonly Target[] = [
  { what: "CPU to sync", of: "cpuS", peer: TYPED, most: 0.30 },
  { what: "CPU to sync", of: "cpuS", peer: PROTOBUF, most: 1 },
  { what: "peak RSS", of: "peakMb", peer: CLIENT_NODE, most: 0.40 },
  { what: "CPU per event", of: "eventCpuUs", peer: CLIENT_NODE, most: 0.55 },
];

const started = performance.now();
function progress(text: string): void {
  const seconds = ((performance.now() - started) / 1000).toFixed(0);
  process.stderr.write(`${seconds.padStart(4)} s  ${text}\n`);
}

type Running = { client: ClientProcess; version: string; sample: Sample };

/** Starts a client and waits until it is synced. */
async function sync(command: ClientCommand): Promise<Running> {
  const start = performance.now();
  const client = new ClientProcess(command);
  const version = await client.expect("version");
  await client.expect("synced");
  const cpuS = client.cpuSeconds();
  const wallS = (performance.now() - start) / 1000;
  const sample = { client: command.name, cpuS, wallS, peakMb: client.peakMb() };
  progress(`  ${command.name} synced: ${cpuS.toFixed(2)} s CPU, ${sample.peakMb.toFixed(0)} MB`);
  return { client, version, sample };
}

/** Sends a client a burst of changes and records its CPU time per event. */
async function follow({ client, sample }: Running, change: () => Promise<void>): Promise<void> {
  const before = client.cpuSeconds();
  // The client is stopped while the changes are made, so it then reads them at full speed.
  client.signal("SIGSTOP");
  const start = performance.now();
  await change();
  progress(`  changes made in ${((performance.now() - start) / 1000).toFixed(1)} s`);
  client.signal("SIGCONT");
  const events = Number(await client.expect("seen"));
  const cpuS = client.cpuSeconds() - before;
  sample.eventCpuUs = cpuS / events * 1e6;
  progress(`  ${client.name} followed ${events} changes: ${cpuS.toFixed(2)} s CPU`);
}

/** Throws if the client's cache differs from the server's state, which invalidates its figures. */
async function checkStore(client: ClientProcess, expected: string): Promise<void> {
  client.command("digest");
  const digest = await client.expect("digest");
  if (digest !== expected) {
    throw new Error(`${client.name} holds ${digest}, the server ${expected}: the run is void`);
  }
}

/** One run of one client. */
async function run(
  server: RealApiServer,
  command: ClientCommand,
  change: () => Promise<void>,
): Promise<Running> {
  const running = await sync(command);
  const loader = server.client();
  try {
    await checkStore(running.client, await serverDigest(loader));
    await follow(running, change);
    await checkStore(running.client, await serverDigest(loader));
    return running;
  } finally {
    await running.client.end();
    await loader.close();
  }
}

/** Microseconds that JSON.parse alone takes for one of these lines. */
function parseAlone(file: string, count: number): Sample {
  const [program, ...argv] = [...NODE, programOf("json-parse.ts"), file, String(count)];
  return {
    client: PARSE,
    eventCpuUs: Number(execFileSync(program, argv, { encoding: "utf8" })),
  };
}

/** Saves the lines of a watch to a file, and returns a description of their size. */
async function capture(server: RealApiServer, file: string, count: number): Promise<string> {
  const lines = await captureLines(server, count);
  writeFileSync(file, lines.join("\n") + "\n");
  const bytes = lines.reduce((sum, line) => sum + Buffer.byteLength(line), 0);
  const managed = lines.reduce((sum, line) => {
    const { object } = JSON.parse(line) as { object: { metadata: { managedFields?: unknown } } };
    return sum + (JSON.stringify(object.metadata.managedFields)?.length ?? 0);
  }, 0);
  const kb = (bytes / lines.length / 1000).toFixed(1);
  return `${kb} KB of JSON each, ${(managed / bytes * 100).toFixed(0)} % of it managedFields`;
}

type Measured = { samples: Sample[]; versions: Map<string, string> };

/** All runs of all clients. */
async function measure(
  server: RealApiServer,
  commands: readonly ClientCommand[],
  { runs, changes, lines }: Options & { lines: string },
): Promise<Measured> {
  const stored = new StoredPods(server.etcd.url);
  await stored.load(NAMESPACE);
  const samples: Sample[] = [];
  const versions = new Map<string, string>();
  for (let round = 1; round <= runs; round++) {
    progress(`run ${round} of ${runs}`);
    // Restart the API server, or its watch cache would keep gigabytes of changes from earlier runs.
    await server.killApiServer();
    await server.startApiServer();
    const first = (round - 1) % commands.length;
    for (const command of [...commands.slice(first), ...commands.slice(0, first)]) {
      const change = (): Promise<void> => stored.change(changes, round * changes);
      const { version, sample } = await run(server, command, change);
      versions.set(command.name, version);
      samples.push(sample);
    }
    samples.push(parseAlone(lines, changes));
  }
  await stored.close();
  return { samples, versions };
}

/** Fills the server, measures and prints the results. Returns whether every target is met. */
async function bench(server: RealApiServer, options: Options): Promise<boolean> {
  const { pods, changes, runs } = options;
  progress(`creating ${pods} Pods`);
  await fill(server.client(), pods);
  const lines = join(server.dir, "lines");
  const size = await capture(server, lines, Math.min(pods, CAPTURED_LINES));
  const place = { kubeconfig: server.kubeconfig, cache: join(server.dir, "compiled") };
  const commands = clientCommands(options, place);

  // An unmeasured run fills the compile cache, as the image build does.
  progress("warming up");
  for (const command of commands) await (await sync(command)).client.end();

  const { samples, versions } = await measure(server, commands, { ...options, lines });
  const inOrder = [...commands.map(({ name }) => name), PARSE]
    .flatMap((name) => samples.filter(({ client }) => client === name));
  const verdicts = judge(inOrder, OURS, TARGETS);
  process.stdout.write([
    dayAndMachine(),
    `kube-apiserver ${await versionOf(
      server,
    )}, ${pods} Pods of ${size}, ${changes} changes, ${runs} runs`,
    ...[...versions].map(([name, version]) => `${name}: ${version}`),
    "",
    clientTable(inOrder),
    "",
    verdictTable(verdicts),
    "",
  ].join("\n"));
  return verdicts.every(({ met }) => met);
}

async function versionOf(server: RealApiServer): Promise<string> {
  const request = { method: "GET", path: "/version", query: {}, headers: {} } as const;
  const answer = await server.client().raw(request, AbortSignal.timeout(10_000));
  return (answer as { gitVersion: string }).gitVersion;
}

const options = readOptions();
const cleanups: (() => Promise<void>)[] = [];
try {
  progress("starting etcd and kube-apiserver");
  const teardown = (end: () => Promise<void>): void => void cleanups.push(end);
  const server = await startApiServer({ teardown }, { controllers: false });
  process.exitCode = await bench(server, options) ? 0 : 1;
} finally {
  for (const end of cleanups) await end();
}
