// bench.sh operator: the operator's cost with many Clusters. It uses a real API server without
// nodes, and simulates the StatefulSet controller, the kubelets and the agents.
//
// For each number of Clusters, one operator creates their objects. A second one is then measured
// during startup, during an idle minute, and while agents report changes at a fixed rate. With the
// first number of Clusters, MOCO and an operator without optional features are measured too.

import { join } from "node:path";
import process from "node:process";
import { parseArgs } from "node:util";
import { type OperatorProcess, spawnOperator } from "../../test/integration/operator-process.ts";
import { LIMIT, World } from "../../test/integration/operator-world.ts";
import { MINIMAL_NODE } from "./clients.ts";
import { seriesOf, sum, untilIdle } from "./controller-metrics.ts";
import { Fleet } from "./fleet.ts";
import { Moco, type PeerFigures } from "./moco.ts";
import { median, table } from "./report.ts";
import { cpuSeconds, dayAndMachine, residentMb } from "./usage.ts";

const { values: flags } = parseArgs({
  options: {
    clusters: { type: "string", default: "100,1000" },
    rate: { type: "string", default: "20" },
    seconds: { type: "string", default: "30" },
    quiet: { type: "string", default: "60" },
    moco: { type: "string" },
  },
});
const RATE = Number(flags.rate);
const SECONDS = Number(flags.seconds);
const QUIET_MS = Number(flags.quiet) * 1000;

type Features = "all" | "core";

type Figures = {
  readonly clusters: number;
  readonly newCpuMs?: number;
  readonly startS: number;
  readonly startCpuS: number;
  readonly residentMb: number;
  readonly quietWrites: number;
  readonly quietSecrets: number;
  readonly quietCpuMs: number;
  readonly changeCpuMs: number;
  readonly changeRequests: number;
  readonly latencyMs: { readonly median: number; readonly p99: number };
};

const started = performance.now();
const progress = (text: string): unknown =>
  process.stderr.write(
    `${((performance.now() - started) / 1000).toFixed(0).padStart(4)} s  ${text}\n`,
  );

const cleanups: (() => unknown)[] = [];
const teardown = (end: () => unknown): void => void cleanups.push(end);

async function start(
  world: World,
  features: Features,
): Promise<{ operator: OperatorProcess; port: number }> {
  const cache = join(world.server.dir, "compiled");
  const operator = spawnOperator(
    { teardown },
    {
      kubeconfig: world.operatorKubeconfig,
      runtime: [...MINIMAL_NODE, `--allow-fs-write=${cache}`, `--allow-fs-write=${cache}/*`],
      args: ["--leader-elect=false", "--mysql-agent-image=x/y:1", `--features=${features}`],
      env: { NODE_COMPILE_CACHE: cache },
    },
  );
  return { operator, port: (await operator.ports()).metricsPort };
}

const serverMetrics = ({ client }: World): Promise<string> =>
  client.raw({ method: "GET", path: "/metrics", query: {}, headers: {} }, LIMIT);

const p99 = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[Math.floor(values.length * 0.99)] ?? NaN;

/** Counts the requests that the API server has served: all, writes, and requests for Secrets. */
async function requests(world: World): Promise<{ all: number; writes: number; secrets: number }> {
  const text = await serverMetrics(world);
  const series = seriesOf(text, "apiserver_request_total").filter(([of]) =>
    !/verb="WATCH"|\bresource="(leases)?"/.test(of)
  );
  return {
    all: sum(series),
    writes: sum(series.filter(([of]) => !/verb="(GET|LIST)"/.test(of))),
    secrets: sum(series.filter(([of]) => /\bresource="secrets"/.test(of))),
  };
}

/** Adds Clusters until there are `count`. Returns the operator's CPU milliseconds for each. */
async function grow(world: World, fleet: Fleet, count: number): Promise<number> {
  progress(`${count} Clusters: creating their objects`);
  const maker = await start(world, "all");
  await untilIdle(maker.port, "cluster", fleet.size);
  const before = cpuSeconds(maker.operator.child.pid ?? 0);
  const added = count - fleet.size;
  await fleet.grow(count);
  await untilIdle(maker.port, "cluster", count);
  const newCpuMs = (cpuSeconds(maker.operator.child.pid ?? 0) - before) / added * 1000;
  maker.operator.child.kill();
  await maker.operator.ended;
  return newCpuMs;
}

async function measure(world: World, fleet: Fleet, features: Features): Promise<Figures> {
  const count = fleet.size;
  progress(`starting an operator with --features=${features}`);
  const began = performance.now();
  const { operator, port } = await start(world, features);
  await untilIdle(port, "cluster", count);
  const startS = (performance.now() - began) / 1000;
  const pid = operator.child.pid ?? 0;
  const startCpuS = cpuSeconds(pid);

  progress(`idle for ${QUIET_MS / 1000} s`);
  const quietFrom = await requests(world);
  const quietCpu = cpuSeconds(pid);
  await new Promise((resolve) => setTimeout(resolve, QUIET_MS));
  const quietTo = await requests(world);
  const quietCpuMs = (cpuSeconds(pid) - quietCpu) * 1000;

  progress(`${RATE} changes a second`);
  const busy = cpuSeconds(pid);
  const latencies = await fleet.change({ rate: RATE, seconds: SECONDS });
  await untilIdle(port, "cluster", count);
  const changes = latencies.length;
  const changeCpuMs = (cpuSeconds(pid) - busy) / changes * 1000;
  // The changes themselves are one request each.
  const changeRequests = ((await requests(world)).all - quietTo.all) / changes - 1;
  const figures = {
    clusters: count,
    startS,
    startCpuS,
    residentMb: residentMb(pid).now,
    quietWrites: quietTo.writes - quietFrom.writes,
    quietSecrets: quietTo.secrets - quietFrom.secrets,
    quietCpuMs,
    changeCpuMs,
    changeRequests,
    latencyMs: { median: median(latencies), p99: p99(latencies) },
  };
  operator.child.kill();
  await operator.ended;
  progress(JSON.stringify(figures));
  return figures;
}

/** Prints the figures. Returns whether the largest number of Clusters meets all targets. */
function report(all: readonly Figures[]): boolean {
  const last = all.at(-1) as Figures;
  const rows: [string, (figures: Figures) => number, number, max?: number][] = [
    ["resident MB", (of) => of.residentMb, 0, 200],
    ["startup until all are reconciled, s", (of) => of.startS, 1, 15],
    ["startup, CPU s", (of) => of.startCpuS, 1],
    [`writes in ${QUIET_MS / 1000} idle seconds`, (of) => of.quietWrites, 0, 0],
    ["Secret reads while idle", (of) => of.quietSecrets, 0, 0],
    ["CPU while idle, ms", (of) => of.quietCpuMs, 0],
    [`change to status at ${RATE} changes/s, median ms`, (of) => of.latencyMs.median, 0],
    [`change to status at ${RATE} changes/s, p99 ms`, (of) => of.latencyMs.p99, 0, 100],
    ["CPU per change, ms", (of) => of.changeCpuMs, 1, (all[0] as Figures).changeCpuMs * 1.1],
    ["requests per change", (of) => of.changeRequests, 1],
    ["CPU per new Cluster, ms", (of) => of.newCpuMs ?? NaN, 0],
  ];
  const isMet = (row: (typeof rows)[number]): boolean => row[1](last) <= (row[3] ?? Infinity);
  process.stdout.write(`${dayAndMachine()}\n\n${
    table([
      ["Clusters of 3 members", ...all.map(({ clusters }) => String(clusters)), "target", ""],
      ...rows.map((row) => {
        const [what, value, digits, max] = row;
        const target = max === undefined
          ? ["", ""]
          : [`≤ ${max.toFixed(digits)}`, isMet(row) ? "met" : "MISSED"];
        return [what, ...all.map((figures) => value(figures).toFixed(digits)), ...target];
      }),
    ])
  }\n`);
  return rows.every(isMet);
}

/** Prints the comparison with MOCO. Returns whether the CPU per change and the memory meet their targets. */
function reportPeer(ours: Figures, core: Figures, moco: PeerFigures): boolean {
  const ratio = ours.changeCpuMs / moco.changeCpuMs;
  const max = 0.25;
  const rows: [string, (figures: Figures | PeerFigures) => number, number][] = [
    ["resident MB", (of) => of.residentMb, 0],
    ["startup, CPU s", (of) => of.startCpuS, 1],
    ["CPU per change, ms", (of) => of.changeCpuMs, 1],
  ];
  process.stdout.write(`\n${
    table([
      [`${ours.clusters} clusters of 3 members`, "all features", "core", "MOCO"],
      ...rows.map(([what, value, digits]) => [
        what,
        ...[ours, core, moco].map((figures) => value(figures).toFixed(digits)),
      ]),
    ])
  }\n\nCPU per change: ${ratio.toFixed(2)} × MOCO's; the target is ${max} ×: ${
    ratio <= max ? "met" : "MISSED"
  }\n`);
  const isSmall = core.residentMb <= moco.residentMb;
  process.stdout.write(`The core needs no more memory than MOCO: ${isSmall ? "met" : "MISSED"}\n`);
  return ratio <= max && isSmall;
}

try {
  progress("starting etcd and kube-apiserver");
  const world = await World.start({ teardown }, { controllers: false });
  const counts = flags.clusters.split(",").map(Number);
  const [count = 0] = counts;
  progress(`${count} clusters of MOCO`);
  const moco = await Moco.prepare(world, { program: flags.moco ?? "", count });
  const peer = await moco.measure({ rate: RATE, seconds: SECONDS });
  progress(JSON.stringify(peer));
  const fleet = new Fleet(world);
  const all: Figures[] = [];
  let core: Figures | undefined;
  for (const count of counts) {
    const newCpuMs = await grow(world, fleet, count);
    all.push({ ...await measure(world, fleet, "all"), newCpuMs });
    core ??= await measure(world, fleet, "core");
  }
  const isMet = [report(all), reportPeer(all[0] as Figures, core as Figures, peer)];
  process.exitCode = isMet.every(Boolean) ? 0 : 1;
} finally {
  for (const end of cleanups.toReversed()) await end();
}
