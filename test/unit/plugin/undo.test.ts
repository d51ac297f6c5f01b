// `kubectl mysql undo` against a scripted kubectl, with the real renderers of its Jobs.

import { existsSync, readFileSync, statSync } from "node:fs";
import t from "tap";
import { renderUndoReport, type UndoReport } from "../../../src/api/backup/undo-report.ts";
import type { Job } from "../../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../../../src/api/labels.ts";
import type { Clock } from "../../../src/base/clock.ts";
import { parseCommandLine } from "../../../src/commands/config.ts";
import { archiveSourceOf } from "../../../src/controllers/jobs/restore-job.ts";
import * as jobs from "../../../src/controllers/undo/jobs.ts";
import { undo } from "../../../src/plugin/undo/definition.ts";
import { parseUndoTarget, type UndoFlags } from "../../../src/plugin/undo/request.ts";
import { Kubectl, KubectlError } from "../../../src/plugin/kubectl.ts";
import { aCluster, aReport, bootstrapped, DATA_VOLUME } from "../controllers/cluster/builders.ts";
import { backupTemplate, NOW, statefulSet } from "../controllers/schedule/builders.ts";

const UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562";
const IN_WINDOW = "2026-01-10T10:00:00Z";
const APPLY = { apply: true, yes: true };
const ORDERS = { table: "shop.orders", insert: 200, update: 0, delete: 0, done: 0, applied: 0 };

/** A container's log and, once it has ended, its exit code. */
type Step = {
  readonly log?: string;
  readonly exitCode?: number;
  readonly message?: string;
  /** No container starts. */
  readonly isPending?: boolean;
  /** The report with keys. With it, a Job that has a result ends only once the plugin has fetched that. */
  readonly file?: string;
};

const report = (outcome: UndoReport["outcome"], more: Partial<UndoReport> = {}): string =>
  renderUndoReport({
    outcome,
    message: outcome,
    tables: [ORDERS],
    objects: [],
    conflicts: [],
    conflictCount: 0,
    warnings: [],
    ...more,
  });

const withKeys = (outcome: UndoReport["outcome"], more: Partial<UndoReport>): Step => ({
  log: report(outcome, { withholdsKeys: true, ...more.skipped && { skipped: [] } }),
  file: report(outcome, more),
});

class World extends Kubectl {
  readonly cluster = aCluster(
    {
      ...DATA_VOLUME,
      archive: { storageProvider: backupTemplate.storageProvider },
      verifySchedule: "@daily",
    },
    bootstrapped({
      primary: "main-0",
      instances: [{ name: "main-0", ordinal: 0, state: "Online" }],
      recoveryWindow: {
        epoch: "e",
        earliest: "2026-01-09T00:00:00Z",
        latest: "2026-01-10T11:59:00Z",
      },
    }),
  );
  readonly created: Job[] = [];
  job: Job | undefined;
  /** One for each Job, until it is answered. */
  steps: Step[] = [{ log: report("Planned") }];
  afterAnswer: Step = {
    log: report("Applied", { tables: [{ ...ORDERS, applied: 200 }] }),
    exitCode: 0,
  };
  isAnswered = false;
  isFetched = false;
  /** The lines of the Job's file with the values of skipped rows. */
  values: string[] = [];
  restoreStatus = {};
  databases: object[] = [];
  podConditions: object[] = [];
  podAnnotations = {};
  backups: object[] = [];
  volumeSnapshots: Record<string, object> = {};
  output = "";
  before = (_command: string): void => {};
  interrupt = (): void => {};

  constructor() {
    super([]);
    this.cluster.metadata.creationTimestamp = "2026-01-01T00:00:00Z";
  }

  get kinds(): unknown[] {
    return this.created.map(({ kind }) => kind);
  }

  /** A later call adds a newer snapshot Backup. */
  addSnapshot(name: string, status: object = {}): this {
    const takenAt = `2026-01-0${this.backups.length + 1}T00:00:00Z`;
    this.backups.push({
      metadata: { name: `backup-${name}`, namespace: this.cluster.metadata.namespace },
      spec: { cluster: { name: "main" }, storageProvider: backupTemplate.storageProvider },
      status: {
        outcome: { location: `${archiveSourceOf(this.cluster)?.path}/backups/${name}` },
        volumeSnapshot: { name, takenAt, size: "1Gi" },
        gtidExecuted: `${UUID}:1-4`,
        version: "8.4.6",
        ...status,
      },
    });
    this.volumeSnapshots[name] = { metadata: { name }, status: { readyToUse: true } };
    return this;
  }

  /** For each created Job, the snapshot that its program is given. */
  get sources(): string[] {
    return this.created.filter(({ kind }) => kind === "Job").map(({ spec }) =>
      /--snapshot \S*\/(\S+)/.exec(spec.template.spec!.containers[0]!.args!.join(" "))?.[1] ??
        "upload"
    );
  }

  override run(args: readonly string[], input = ""): string {
    const command = args.join(" ");
    this.before(command);
    const step = this.isAnswered ? this.afterAnswer : this.steps[this.created.length - 1] ?? {};
    if (args[0] === "get") {
      return JSON.stringify(this.#read(args, this.isFetched ? { ...step, exitCode: 0 } : step)) ??
        "";
    }
    if (command.includes("cat /var/lib/mysql/undo-report.json")) return step.file ?? "";
    if (command.includes(">/var/lib/mysql/undo-fetched")) this.isFetched = true;
    if (args[0] === "logs") return step.log ?? "";
    if (args[0] === "create") return this.#create(JSON.parse(input));
    if (args[0] === "delete") this.job = undefined;
    if (args[0] === "annotate") {
      Object.assign(this.job!.metadata.annotations!, Object.fromEntries([args.at(-1)!.split("=")]));
    }
    if (command.includes("echo yes")) this.isAnswered = true;
    return input.includes("gtid_executed") ? `${UUID}:1-100\n` : "newer.things\n";
  }

  override async readLines(
    args: readonly string[],
    use: (line: string) => Promise<boolean>,
  ): Promise<number> {
    if (this.isFetched || args.at(-1) !== "cat /var/lib/mysql/undo-skipped.jsonl") return 1;
    for (const line of this.values) await use(line);
    return 0;
  }

  #create(object: Job): string {
    this.created.push(object);
    if (object.kind !== "Job") return "kind/main-undo created\n";
    object.metadata.uid = `uid-${this.created.length}`;
    return JSON.stringify(this.job = object);
  }

  #read([, kind = "", name]: readonly string[], step: Step): object | undefined {
    if (kind.endsWith("/main-undo")) return { status: this.restoreStatus };
    if (kind.startsWith("mysqlbackups")) return { items: this.backups };
    if (kind === "volumesnapshots.snapshot.storage.k8s.io") return this.volumeSnapshots[name!];
    if (kind.startsWith("mysqlclusters")) {
      if (name === "main") return this.cluster;
      throw new KubectlError("(NotFound)");
    }
    const state = step.exitCode === undefined ? { running: {} } : { terminated: step };
    const spec = this.job?.spec.template.spec;
    const status = {
      containerStatuses: step.isPending ? [] : [{ name: spec?.containers[0]?.name, state }],
      conditions: this.podConditions,
    };
    const pod = { metadata: { name: "pod", annotations: this.podAnnotations }, spec, status };
    return {
      job: this.job,
      pod,
      pods: { items: [pod] },
      mysqldatabases: { items: this.databases },
      secret: { data: { password: "eA==" } },
      statefulset: statefulSet,
    }[kind];
  }

  undo(flags: UndoFlags, target = `${UUID}:5-9`, answer?: () => boolean): ReturnType<typeof undo> {
    let now = NOW;
    const sleep = async (ms: number): Promise<void> => {
      if ((now += ms) > NOW + 3_600_000) throw new Error("the command hangs");
    };
    const print = (text: string): string => this.output += text;
    const clock = { now: () => now, monotonic: () => now, sleep } as unknown as Clock;
    const onInterrupt = (cleanUp: () => void): unknown => this.interrupt = cleanUp;
    const confirm = answer && (async () => answer());
    const io = { kubectl: this, jobs, clock, print, progress: print, confirm, onInterrupt };
    return undo(io, ["main", target], flags);
  }
}

const failOn = (start: string, message: string) => (command: string): void => {
  if (command.startsWith(start)) throw new KubectlError(message);
};

t.test("a target is a GTID set or a time as people type it", async (t) => {
  for (
    const [text, until] of [
      [`${UUID.toUpperCase()}:9-12:7\n${UUID}:20\n`, { gtid: `${UUID}:7` }],
      [`${UUID}:tag:3-4`, { gtid: `${UUID}:tag:3` }],
      ["10m", { time: "2026-01-10T11:50:00Z" }],
      ["2026-01-10 11:00:00 +01:00", { time: IN_WINDOW }],
      ["2026-01-10T10:00:00.123456Z", { time: "2026-01-10T10:00:00.123456Z" }],
      ["2026-01-10T10:00:00.123456Z\r\n", { time: "2026-01-10T10:00:00.123456Z" }],
    ] as const
  ) t.strictSame(parseUndoTarget(text, NOW).until, until, text);
  for (const text of ["", UUID, `${UUID}:0`, `${UUID}:9-5`, `${UUID}:5:x`, `${UUID.slice(1)}:5`]) {
    t.throws(() => parseUndoTarget(text, NOW), /not a GTID set/, text);
  }
  const utf16 = Buffer.from(`${UUID}:5`, "utf16le").toString();
  t.throws(() => parseUndoTarget(utf16, NOW), /not UTF-8/);
});

t.test("an impossible request creates nothing", async (t) => {
  const world = new World();
  await t.rejects(world.undo({}, "2026-01-10T13:00:00Z"), /in the future/);
  await t.rejects(world.undo({}, "2025-01-10T13:00:00Z"), /before the creation/);
  await t.rejects(world.undo({}, `${UUID}:5:1000007`), /order of these GTIDs/);
  await t.rejects(world.undo({ into: "main" }), /already exists.*--into/);
  await t.rejects(world.undo({ ...APPLY, "in-place": true }), /only one of/);
  await t.rejects(world.undo({ into: "a", "in-place": true }), { code: "USAGE" });
  await t.rejects(world.undo(APPLY, IN_WINDOW), /needs GTIDs/);
  await t.rejects(world.undo(APPLY, `${UUID}:99-101`), /has not executed \S+:101/);
  t.strictSame(world.kinds, []);
});

t.test("--apply checks the Cluster before the Job, and again before it writes", async (t) => {
  for (
    const [part, change, text] of [
      ["spec", { replica: { enabled: true } }, /is a standby/],
      ["spec", { multiPrimary: true }, /is multi-primary/],
      ["spec", { paused: true }, /is paused/],
      ["spec", { stopped: true }, /is stopped/],
      ["metadata", { annotations: { "mysql.oracle.com/restore": "r" } }, /A Restore/],
      ["status", { primary: undefined }, /no primary/],
      ["status", { warnings: [{ reason: "SchemasDiffer" }] }, /in doubt/],
    ] as const
  ) {
    const world = new World();
    const agree = (): boolean => Boolean(Object.assign(world.cluster[part]!, change));
    t.match(await world.undo({ apply: true }, undefined, agree), { code: 1, text });
    await t.rejects(world.undo(APPLY), text);
    t.strictSame([world.kinds, world.isAnswered, world.job], [["Job"], false, undefined]);
  }
});

t.test("--apply shows the rows, confirms, and deletes a Job that mounts no member's data", async (t) => {
  const world = new World();
  t.match(await world.undo(APPLY), { code: 0, text: /shop.orders +200\nApplied/ });
  t.match(world.output, /shop.orders +200 +0 +0 +0/);
  t.strictSame([world.kinds, world.job], [["Job"], undefined]);
  const { metadata, spec } = world.created[0]!.spec.template;
  t.equal(metadata?.labels?.["mysql.oracle.com/client-of"], "main");
  t.match(
    spec?.containers[0]?.args?.join(" "),
    RegExp(`^backup undo .* --until ${UUID}:5 --gtids=${UUID}:5-9 `),
  );
  t.strictSame(spec?.volumes?.filter((one) => one.persistentVolumeClaim), []);
});

t.test("the program accepts the Job's arguments, and reads the file of the answer", async (t) => {
  const world = new World();
  let runDirectory = "";
  world.before = (command) =>
    void (runDirectory ||= /echo yes >(.*)\/answer$/.exec(command)?.[1] ?? "");
  await world.undo(APPLY);
  const { containers, initContainers = [] } = world.created[0]!.spec.template.spec!;
  const env = { POD_NAMESPACE: "db", POD_UID: "u", MYSQL_CLUSTER_NAME: "main" };
  const parsed = [...initContainers, ...containers].filter(({ args }) => args?.[0] === "backup")
    .map(({ args = [] }) => parseCommandLine({ args, env, readFile: () => undefined }));
  t.match(parsed, [
    { verb: "restore" },
    { verb: "undo", config: { undoMode: "Ask", runDirectory } },
  ]);
});

t.test("a dry run, a no and Ctrl-C at the question never answer the Job", async (t) => {
  const [dry, declined, interrupted] = [new World(), new World(), new World()];
  t.equal((await dry.undo({ ...APPLY, "dry-run": true })).code, undefined);
  t.equal((await declined.undo({ apply: true }, undefined, () => false)).code, 1);
  await t.rejects(interrupted.undo({ apply: true }, undefined, () => {
    interrupted.interrupt();
    throw new Error("exit");
  }));
  for (const { isAnswered, job } of [dry, declined, interrupted]) {
    t.strictSame([isAnswered, job], [false, undefined]);
  }
});

t.test("each way to fail has its exit code", async (t) => {
  const conflicts = [{ table: "shop.orders", key: "id = 7\x1b", kind: "KeyReused" as const }];
  const planned = { log: report("Planned") };
  for (
    const [first, second, code, text] of [
      [
        withKeys("Conflicts", { conflicts, conflictCount: 3 }),
        {},
        3,
        /id = 7 +the key is in use again\nand 2 more\n.*--skip-conflicts.*\n.*give the new row another key/,
      ],
      [{ log: report("Refused"), exitCode: 3 }, {}, 1, /For a copy/],
      [{ exitCode: 2, message: "unknown flag" }, {}, 1, /upgrade the operator/],
      [{ ...planned, exitCode: 137 }, {}, 1, /Nothing was written/],
      [planned, { ...planned, exitCode: 137 }, 4, /Some rows may be written/],
      [planned, { log: report("Stopped"), exitCode: 3 }, 4, /Repeat the command/],
    ] as const
  ) {
    const world = Object.assign(new World(), { steps: [first], afterAnswer: second });
    t.match(await world.undo(APPLY), { code, text });
    t.equal(world.job, undefined);
  }
});

t.test("advice that discards a later write says so, after the harmless way out", async (t) => {
  const conflicts = (["RowChanged", "ParentMissing", "LaterChild"] as const)
    .map((kind) => ({ table: "shop.orders", key: "id = 7", kind }));
  const steps = [withKeys("Conflicts", { conflicts, conflictCount: 3 })];
  const { text = "" } = await Object.assign(new World(), { steps }).undo(APPLY);
  t.match(text, /use --skip-conflicts\.\n(If .* DISCARDS .*\n){3}/);
});

t.test("--skip-conflicts lists every skipped key, and exits with 5", async (t) => {
  const flags = { ...APPLY, "skip-conflicts": true };
  const skipped = Array.from({ length: 300 }, (_, id) => ({
    table: "shop.orders",
    key: `id = ${id}`,
    kind: "RowChanged" as const,
  }));
  const steps = [withKeys("Planned", { skipped, tables: [{ ...ORDERS, merged: 2 }] })];
  const afterAnswer = withKeys("AppliedInPart", { skipped });
  const world = Object.assign(new World(), { steps, afterAnswer });
  const { code, text = "" } = await world.undo(flags);
  t.strictSame([code, text.match(/id = \d+/g)?.length], [5, 300]);
  t.strictSame([/by hand/.test(text), /add .* to the GTIDs/.test(text)], [true, false]);
  t.match(
    world.output,
    /Keeps later changes to other columns in 2 of the rows of shop.orders\nWarning: .* REPLACE/,
  );
  const args = world.created[0]?.spec.template.spec?.containers[0]?.args ?? [];
  const env = { POD_NAMESPACE: "db", POD_UID: "u", MYSQL_CLUSTER_NAME: "main" };
  t.match(parseCommandLine({ args, env, readFile: () => undefined }), {
    config: { skipConflicts: true },
  });
  const dry = Object.assign(new World(), { steps });
  t.match(await dry.undo({ ...flags, "dry-run": true }), { code: 5, text: /would be skipped/ });
  await t.rejects(new World().undo({ "skip-conflicts": true }), /needs --apply/);
});

const rowsOf = (...ids: number[]) =>
  ids.map((id) => ({ table: "shop.orders", key: `id = ${id}`, kind: "OldValue" as const }));
const SKIP = { ...APPLY, "skip-conflicts": true };
/** Row 3 becomes a conflict after the plan. */
const skippingWorld = (): World =>
  Object.assign(new World(), {
    steps: [withKeys("Planned", { skipped: rowsOf(10, 9) })],
    afterAnswer: withKeys("AppliedInPart", { skipped: rowsOf(10, 9, 3) }),
    values: ["3", "9", "10"],
  });

t.test("each skipped key is shown once and sorted, and before any question", async (t) => {
  for (const [yes, expected] of [[true, "|3,9,10"], [false, "9,10|3"]] as const) {
    const world = skippingWorld();
    const { text } = await world.undo({ ...SKIP, yes }, undefined, () => true);
    t.equal([world.output, text].map((one) => one.match(/(?<=id = )\d+/g)).join("|"), expected);
  }
});

t.test("--save-skipped writes a private and complete file, and replaces none", async (t) => {
  const folder = t.testdir();
  const saving = (name: string) => ({ ...SKIP, "save-skipped": `${folder}/${name}` });
  t.equal((await skippingWorld().undo(saving("rows"))).code, 5);
  t.equal(readFileSync(`${folder}/rows`, "utf8"), "3\n9\n10\n");
  t.equal(statSync(`${folder}/rows`).mode & 0o777, 0o600);
  const again = skippingWorld();
  await t.rejects(again.undo(saving("rows")), /EEXIST/);
  t.strictSame(again.kinds, []);

  const dry = Object.assign(skippingWorld(), { values: ["9", "10"] });
  await dry.undo({ ...saving("dry"), "dry-run": true });
  t.strictSame([readFileSync(`${folder}/dry`, "utf8"), dry.isAnswered], ["9\n10\n", false]);

  const cut = Object.assign(skippingWorld(), { values: ["3"] });
  t.match(await cut.undo(saving("cut")), { code: 4, text: /1 of 3 rows[^]*Repeat the command/ });
  t.strictSame([existsSync(`${folder}/cut`), cut.isFetched], [false, false]);
  await t.rejects(new World().undo({ ...APPLY, "save-skipped": "x" }), /needs --skip-conflicts/);
});

t.test("a Job that has ended before its keys were fetched must be repeated for them", async (t) => {
  const world = skippingWorld();
  world.afterAnswer = { ...world.afterAnswer, exitCode: 0 };
  t.match(await world.undo(SKIP), { code: 5, text: /Repeat the command to list the rows/ });
});

t.test("--accept-repaired reaches the Job, and the plan lists those rows", async (t) => {
  const world = Object.assign(new World(), {
    steps: [withKeys("Planned", { repaired: rowsOf(7) })],
  });
  const file = `${t.testdir()}/rows`;
  t.equal((await world.undo({ ...SKIP, "accept-repaired": true, "save-skipped": file })).code, 0);
  t.match(world.output, /COUNTS AS REPAIRED.*\nshop.orders +id = 7/);
  const args = world.created[0]?.spec.template.spec?.containers[0]?.args ?? [];
  const env = { POD_NAMESPACE: "db", POD_UID: "u", MYSQL_CLUSTER_NAME: "main" };
  t.match(parseCommandLine({ args, env, readFile: () => undefined }), {
    config: { acceptRepaired: true, saveSkipped: true },
  });
});

t.test("an undone DROP DATABASE names the Database that waits for an acknowledgement", async (t) => {
  const database = (name: string, cluster: string) => ({
    metadata: { name },
    spec: { cluster: { name: cluster } },
    status: { conditions: [{ reason: "DatabaseDropped", message: `kubectl annotate ${name}` }] },
  });
  const world = Object.assign(new World(), {
    databases: [database("shop", "main"), database("blog", "other")],
    afterAnswer: { log: report("Applied", { objects: ["DATABASE shop"] }), exitCode: 0 },
  });
  const { text = "" } = await world.undo(APPLY);
  t.strictSame(text.match(/kubectl annotate \w+/g), ["kubectl annotate shop"]);
});

t.test("a Pod's obstacle is shown only if it lasts", async (t) => {
  for (const [polls, isShown] of [[3, false], [30, true]] as const) {
    const world = Object.assign(new World(), { steps: [{}] as Step[] });
    const unscheduled = {
      type: "PodScheduled",
      status: "False",
      reason: "SchedulerError",
      message: "no claim",
    };
    let left: number = polls;
    world.before = (command) => {
      if (!command.startsWith("get pods")) return;
      world.podConditions = --left > 0 ? [unscheduled] : [];
      if (left === 0) world.steps = [{ log: report("Planned") }];
    };
    t.equal((await world.undo(APPLY)).code, 0);
    t.equal(/waits: .*no claim/.test(world.output), isShown);
  }
});

t.test("a confirmed Job outlives the command, and only the same request joins it", async (t) => {
  const world = new World();
  world.before = (command) => void (world.isAnswered && failOn("get", "no route")(command));
  t.match(await world.undo(APPLY), { code: 4, text: /may still be writing/ });
  world.before = () => {};
  world.interrupt();
  await t.rejects(world.undo(APPLY, `${UUID}:4`), /another undo is running/);
  await t.rejects(world.undo({ ...APPLY, "dry-run": true }), /another undo is running/);
  t.equal((await world.undo(APPLY)).code, 0);
  t.strictSame(world.kinds, ["Job"]);
});

t.test("a fresh GTID is awaited, and a mistyped one is refused", async (t) => {
  const [fresh, mistyped] = [new World(), new World()];
  for (const { steps } of [fresh, mistyped]) {
    const log = JSON.stringify({ isBeyondArchive: true });
    steps.unshift({ exitCode: 3, message: "the archive has no transaction", log });
  }
  t.equal((await fresh.undo(APPLY)).code, 0);
  await t.rejects(mistyped.undo({}, `${UUID}:555`), /has no transaction/);
  t.strictSame([fresh.kinds, mistyped.kinds, mistyped.job], [["Job", "Job"], ["Job"], undefined]);
});

t.test("the Job's field decides whether a refusal is retried, whatever its wording", async (t) => {
  for (const isBeyondArchive of [true, false]) {
    const message = isBeyondArchive ? "not uploaded" : "the archive has no transaction";
    const line = JSON.stringify({ isBeyondArchive });
    const runs = [
      [APPLY, line],
      [APPLY, report("Refused", { message }) + line],
      [{}, line],
    ] as const;
    for (const [flags, log] of runs) {
      const world = new World();
      world.steps = [{ exitCode: 3, message, log }, { exitCode: 3, message, log }];
      const text = await world.undo(flags).then((result) => result.text, String);
      t.match(text, message);
      t.strictSame(world.kinds, isBeyondArchive ? ["Job", "Job"] : ["Job"]);
    }
  }
});

t.test("--in-place shows the loss in a terminal, and asks", async (t) => {
  const point = JSON.stringify({ time: IN_WINDOW, gtidExecuted: `${UUID}:1-4` });
  for (const answer of [false, true]) {
    const world = Object.assign(new World(), {
      steps: [{ log: JSON.stringify({ point }), exitCode: 0 }],
    });
    await world.undo({ "in-place": true }, undefined, () => answer);
    t.match(
      world.output,
      RegExp(`/main gets.*as of ${IN_WINDOW}.*so far: 96\n.*newer.things`, "s"),
    );
    t.match(world.output, `changes main --since ${IN_WINDOW} --all`, "the list may be incomplete");
    t.equal(world.kinds.includes("Restore"), answer);
  }
});

t.test("without a terminal and --yes, an undo shows what goes, and changes nothing", async (t) => {
  const point = JSON.stringify({ time: IN_WINDOW, gtidExecuted: `${UUID}:1-4` });
  for (
    const [flags, step, shown] of [
      [{ apply: true }, { log: report("Planned") }, /shop.orders +200/],
      [{ "in-place": true }, { log: JSON.stringify({ point }), exitCode: 0 }, /so far: 96/],
    ] as const
  ) {
    const world = Object.assign(new World(), { steps: [step] });
    t.match(await world.undo(flags), { code: 1, text: /^Nothing was changed.*add --yes/ });
    t.match(world.output, shown);
    t.strictSame([world.kinds, world.isAnswered, world.job], [["Job"], false, undefined]);
  }
});

t.test("--in-place does not act on a summary that the wait has outdated", async (t) => {
  for (const change of [{ uid: "new" }, { annotations: { "mysql.oracle.com/restore": "r" } }]) {
    const world = Object.assign(new World(), { steps: [{ exitCode: 0 }] });
    const agree = (): boolean => Boolean(Object.assign(world.cluster.metadata, change));
    await t.rejects(world.undo({ "in-place": true }, IN_WINDOW, agree), /summary is outdated/);
    t.strictSame(world.kinds, ["Job"]);
  }
});

t.test("a restore that would keep a named transaction is refused", async (t) => {
  const reaching = (gtids: string): World => {
    const point = JSON.stringify({ time: IN_WINDOW, gtidExecuted: `${UUID}:${gtids}` });
    return Object.assign(new World(), { steps: [{ log: JSON.stringify({ point }), exitCode: 0 }] });
  };
  for (
    const [flags, kind] of [[{}, "Cluster"], [{ "in-place": true, yes: true }, "Restore"]] as const
  ) {
    const [named, other] = [reaching("1-4:6"), reaching("1-4:10")];
    await t.rejects(named.undo(flags), RegExp(`Repeat the command with ${UUID}:6\\.`));
    await other.undo(flags);
    t.strictSame([named.kinds, other.kinds], [["Job"], ["Job", kind]]);
  }
});

t.test("several GTIDs get a warning if their order is not checked", async (t) => {
  for (const [target, isWarned] of [[`${UUID}:5-6`, true], [`${UUID}:5`, false]] as const) {
    const world = Object.assign(new World(), { before: failOn("get statefulset", "(Forbidden)") });
    await world.undo({}, target);
    t.strictSame([world.kinds, /may contain some/.test(world.output)], [["Cluster"], isWarned]);
  }
});

t.test("a script with --yes needs no permission for Jobs", async (t) => {
  const world = Object.assign(new World(), { before: failOn("get statefulset", "(Forbidden)") });
  await world.undo({ "in-place": true, "dry-run": true });
  await world.undo({ "dry-run": true });
  await world.undo({ "in-place": true, yes: true });
  await world.undo({}, "2026-01-05T00:00:00Z");
  t.strictSame(world.kinds, ["Restore", "Cluster"]);
  t.match(world.created[1], { spec: { members: 1 } });
  t.notMatch(JSON.stringify(world.created[1]), "verifySchedule");
});

t.test("the copy of a Cluster with default volumes gets their present size", async (t) => {
  const world = new World();
  Object.assign(world.cluster.spec!, { volumeClaimTemplate: undefined });
  Object.assign(world.cluster.status!, { volumeSize: "20Gi" });
  await world.undo({}, IN_WINDOW);
  t.match(world.created[0]?.spec, {
    volumeClaimTemplate: { spec: { resources: { requests: { storage: "20Gi" } } } },
  });
});

t.test("--follow exits with the restore's result", async (t) => {
  const follow = (type: string): ReturnType<typeof undo> => {
    const conditions = [{ type, status: "True", reason: "RestoreFailed", message: "no space" }];
    const restoreStatus = { conditions, restoredTo: { time: IN_WINDOW, warning: "doubtful" } };
    return Object.assign(new World(), { restoreStatus }).undo({ follow: true }, IN_WINDOW);
  };
  t.match(await follow("Stalled"), { code: 1, text: "RestoreFailed: no space" });
  t.match(await follow("Ready"), { code: undefined, text: "Warning: doubtful" });
});

t.test("--apply starts from the newest usable snapshot, and names its source", async (t) => {
  const runsSeries = (world: World, serverVersion: string): void => {
    const report = JSON.stringify(aReport({ serverVersion }));
    world.podAnnotations = { [AGENT_REPORT_ANNOTATION]: report };
  };
  const refuse = (kind: string, error: string) => (world: World) =>
    world.before = failOn(`get ${kind}`, error);
  const rows: [string, (world: World) => unknown, string][] = [
    ["both are usable", (world) => runsSeries(world, "8.4.9"), "new"],
    [
      "the newest has a later one of the GTIDs",
      (world) => world.addSnapshot("late", { gtidExecuted: `${UUID}:1-4:9` }),
      "new",
    ],
    ["the newest is deleted", (world) => delete world.volumeSnapshots["new"], "old"],
    ["all are deleted", (world) => world.volumeSnapshots = {}, "upload"],
    ["the Cluster was upgraded", (world) => runsSeries(world, "9.7.0"), "upload"],
    ["Backups are forbidden", refuse("mysqlbackups", "(Forbidden)"), "upload"],
    ["VolumeSnapshots are forbidden", refuse("volumesnapshots", "(Forbidden)"), "upload"],
    ["the CRD is missing", refuse("volumesnapshots", "no such resource type"), "upload"],
    ["there is no recovery window", (world) => delete world.cluster.status!.recoveryWindow, "new"],
  ];
  for (const [title, change, source] of rows) {
    const world = new World().addSnapshot("old").addSnapshot("new");
    change(world);
    t.equal((await world.undo(APPLY)).code, 0, title);
    t.strictSame(world.sources, [source], title);
    t.equal(jobs.snapshotOfJob(world.created[0]!) ?? "upload", source, title);
    t.match(world.output, source === "upload" ? "an uploaded backup" : `VolumeSnapshot ${source}`);
  }
});

t.test("a Job that gets no plan from a snapshot gives way to one upload", async (t) => {
  const planned = { log: report("Planned") };
  const beyond = { exitCode: 3, log: JSON.stringify({ isBeyondArchive: true }) };
  const broken = { exitCode: 3, message: "mysqld has exited" };
  const rows: [string, Step[], string[], number][] = [
    ["the image lacks the flag", [{ exitCode: 2 }, planned], ["s", "upload"], 0],
    ["the volume is never bound", [{ isPending: true }, planned], ["s", "upload"], 0],
    ["no server starts on the copy", [broken, planned], ["s", "upload"], 0],
    ["the upload fails too", [broken, broken], ["s", "upload"], 1],
    ["the target is recent", [beyond, planned], ["s", "s"], 0],
    ["the target never arrives", [beyond, beyond], ["s", "s"], 1],
    ["it is recent, and the copy is bad", [beyond, broken, planned], ["s", "s", "upload"], 0],
    ["the undo is refused", [{ log: report("Refused"), exitCode: 3 }], ["s"], 1],
    ["the Job dies after its plan", [{ ...planned, exitCode: 137 }], ["s"], 1],
  ];
  for (const [title, steps, sources, code] of rows) {
    const world = Object.assign(new World().addSnapshot("s"), { steps });
    t.equal((await world.undo(APPLY)).code, code, title);
    t.strictSame([world.sources, world.job], [sources, undefined], title);
    t.equal(/Starting again from an upload/.test(world.output), sources.includes("upload"), title);
  }
  const stopped = Object.assign(new World().addSnapshot("s"), { steps: [{}] });
  stopped.before = (command) => void (command.startsWith("logs") && (stopped.job = undefined));
  t.match(await stopped.undo(APPLY), { code: 1, text: "was deleted" });
  t.strictSame(stopped.sources, ["s"], "a Job that the user has deleted is not replaced");
});

t.test("without uploads, a copy is checked on a snapshot, and --in-place is refused", async (t) => {
  const ending = (step: Step): World => {
    const world = Object.assign(new World().addSnapshot("s"), { steps: [step] });
    delete world.cluster.status!.recoveryWindow;
    return world;
  };
  const copy = ending({ exitCode: 0 });
  await copy.undo({}, IN_WINDOW);
  t.strictSame([copy.sources, copy.kinds], [["s"], ["Job", "Cluster"]]);
  const inPlace = ending({ exitCode: 3, message: "no physical backup" });
  await t.rejects(
    inPlace.undo({ "in-place": true, yes: true }, IN_WINDOW),
    /no physical backup[^]*backup-s is a volume snapshot[^]*Without --in-place/,
  );
  t.strictSame([inPlace.sources, inPlace.kinds], [["upload"], ["Job"]]);
});
