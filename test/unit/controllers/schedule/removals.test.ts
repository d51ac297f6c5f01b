// Removal of expired backups: failures and retries, backups in use, and earlier histories.

import t from "tap";
import type { Backup } from "../../../../src/api/backup/backup.ts";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import type { Job } from "../../../../src/api/kinds.ts";
import { formatTime } from "../../../../src/base/clock.ts";
import { DATA_HISTORY_START_ANNOTATION } from "../../../../src/controllers/schedule/history.ts";
import type { KubeObject } from "../../../../src/kube/object.ts";
import { aCluster, bootstrapped, DATA_VOLUME } from "../cluster/builders.ts";
import { aJob, aTry, type End } from "../job-builders.ts";
import {
  aBackup,
  archiving,
  aRestore,
  backupTemplate,
  type Given,
  NOW,
  pass,
  ROOT,
} from "./builders.ts";

const MINUTE = 60_000;
const DAY = 86_400_000;
const oldest = aBackup("08", "Complete");
const backups = [oldest, aBackup("09", "Complete"), aBackup("10", "Complete")];
const FIRST = "nightly-20260108030000-removal";

const prune = (given: Given, keepLast = 2) =>
  pass({ spec: { retention: { keepLast }, suspend: given.now !== undefined }, backups, ...given });

function removal(name: string, end: End, minutesAgo: number): Job {
  const job = aJob(name, end, "BackoffLimitExceeded");
  const creationTimestamp = formatTime(NOW - minutesAgo * MINUTE);
  return { ...job, metadata: { ...job.metadata, creationTimestamp } };
}

t.test("a failing removal is reported and retried", async (t) => {
  const pods = [aTry("remove", 1, [1, "cannot delete: 403 AccessDenied"])];
  const early = prune({ jobs: [removal(FIRST, "running", 1)], pods });
  t.match(early.pruned, { status: "False", reason: "RemovalFailed", message: /403 AccessDenied/ });
  t.match(early.healthy, { status: "False", reason: "RemovalFailed" });
  t.strictSame(early.warnings, ["RemovalFailed"]);
  const again = prune({ jobs: [removal(FIRST, "failed", 5)], pods, status: early.status });
  t.strictSame([again.made, again.warnings], [[], []], "it waits, and warns only once");

  const failed = removal(FIRST, "failed", 100);
  const retry = (
    end: End,
    minutesAgo: number,
  ) => [failed, removal(`retry-1-${FIRST}`, end, minutesAgo)];
  const rows: [string, Job[], string[], string][] = [
    ["the first retry", [failed], [`create retry-1-${FIRST}`], "RemovalFailed"],
    ["it runs", retry("running", 1), [], "RemovalFailed"],
    ["the backoff grows", retry("failed", 20), [], "RemovalFailed"],
    ["the second retry", retry("failed", 31), [`create retry-2-${FIRST}`], "RemovalFailed"],
    ["the first Job is gone", retry("failed", 31).slice(1), [`create ${FIRST}`], "RemovalFailed"],
    ["it has succeeded", retry("complete", 1), ["delete nightly-20260108030000"], "AsExpected"],
    ["a Job hangs", [removal(FIRST, "running", 61)], [], "RemovalFailed"],
  ];
  for (const [name, jobs, made, reason] of rows) {
    const seen = prune({ jobs });
    t.strictSame([seen.made, seen.pruned?.reason], [made, reason], name);
  }
  const suspended = prune({ jobs: [failed], now: NOW });
  t.strictSame(suspended.warnings, ["RemovalFailed"], "Suspended does not hide it");
});

t.test("a backup is kept while a restore in any watched namespace uses it", async (t) => {
  const elsewhere = <T extends KubeObject>(object: T, name = object.metadata.name): T => (
    { ...object, metadata: { ...object.metadata, namespace: "other", name } }
  );
  const starting = (initFrom: object, status?: Cluster["status"]): Cluster[] => [
    elsewhere(aCluster({ ...DATA_VOLUME, initFrom }, status)),
  ];
  const at = (path: string) => ({
    location: { storageProvider: backupTemplate.storageProvider, path },
  });
  const location = `${ROOT}/backups/p-08-1`;
  const rows: [string, Given, boolean][] = [
    ["by location", { clusters: starting(at(location)) }, true],
    ["under another prefix", { clusters: starting(at(`mount/${location}`)) }, true],
    ["by a Backup object of its own", {
      clusters: starting({ backup: { name: "copy" } }),
      allBackups: [...backups, elsewhere(oldest, "copy")],
    }, true],
    ["by a Restore of such an object", {
      restores: [elsewhere(aRestore("Running"))],
      allBackups: [...backups, elsewhere(oldest)],
    }, true],
    ["Restores have not been listed", { areRestoresSynced: false }, true],
    ["that Cluster has started", { clusters: starting(at(location), bootstrapped()) }, false],
    ["only the name is the same", { restores: [elsewhere(aRestore("Running"))] }, false],
  ];
  for (const [name, given, stays] of rows) {
    t.strictSame(prune(given).made, stays ? [] : [`create ${FIRST}`], name);
  }
});

t.test("backups of an earlier history are kept for 30 days", async (t) => {
  const START = "2026-01-09T12:00:00Z";
  const since = (at: string): Cluster =>
    aCluster(DATA_VOLUME, { bootstrap: { groupName: "h", at } });
  const restarts = [{ at: START, serverUuid: "", gtids: "", without: [] }];
  const recovery = { plan: "", instance: "", at: START, restarts };
  for (const cluster of [since(START), aCluster(DATA_VOLUME, bootstrapped({ recovery }))]) {
    const { made, pruned } = prune({ cluster }, 1);
    t.strictSame(made, []);
    t.match(pruned, { status: "True", reason: "HistoryKept", message: /2026-02-08T12:00:00Z/ });
  }
  const both = ["create nightly-20260109030000-removal", `create ${FIRST}`];
  const end = Date.parse(START) + 30 * DAY;
  t.strictSame(prune({ cluster: since(START), now: end - 1000 }, 1).made, []);
  t.strictSame(prune({ cluster: since(START), now: end }, 1).made, both);

  const newest = aBackup("10", "Complete");
  const annotations = { [DATA_HISTORY_START_ANNOTATION]: START };
  const noted: Backup = { ...newest, metadata: { ...newest.metadata, annotations } };
  const later = { cluster: since("2026-02-01T00:00:00Z"), backups: backups.with(2, noted) };
  t.strictSame(prune({ ...later, now: end }, 1).made, both, "a further Restore does not extend it");
  const half = prune({ cluster: since(START), jobs: [removal(FIRST, "complete", 1)] });
  t.strictSame(half.made, ["delete nightly-20260108030000"], "a started removal is finished");
  const { plan } = pass({ cluster: since(START), last: "2026-01-09T03:00:00Z" });
  t.strictSame(plan.actions[0]?.object.metadata.annotations, annotations);
});

t.test("removals wait while the history or the recovery window is not known", async (t) => {
  const recoveryWindow = { epoch: "g-0", latest: formatTime(NOW) };
  const stopped = archiving("Stopped", { recoveryWindow, primary: undefined });
  for (const cluster of [undefined, aCluster(DATA_VOLUME), stopped]) {
    const { made, pruned } = prune({ cluster });
    t.strictSame([made, pruned?.reason], [[], "RemovalDeferred"]);
  }
  t.strictSame(prune({ cluster: archiving("Archived", { recoveryWindow }) }).made, [
    `create ${FIRST}`,
  ]);
});

t.test("a missing Secret is reported at once, and starts no Job", async (t) => {
  const seen = prune({ missing: new Map([[oldest.metadata.name, "Secret db/keys is missing"]]) });
  t.strictSame(seen.made, []);
  t.match(seen.pruned, { status: "False", reason: "RemovalFailed", message: /030000: Secret db/ });
  const hanging = removal(FIRST, "running", 1);
  hanging.metadata.annotations = { "mysql.oracle.com/obstacle": "its Pod cannot start" };
  t.match(prune({ jobs: [hanging] }).pruned, { status: "False", message: /Pod cannot start/ });
});

t.test("a recreated Backup stays for 30 days, and its removal looks for the original", async (t) => {
  const recreated = {
    ...oldest,
    metadata: {
      ...oldest.metadata,
      creationTimestamp: formatTime(NOW),
      annotations: { "mysql.oracle.com/record": '{"uid":"old","name":"b"}' },
    },
    status: { ...oldest.status, path: "db.main.0a1b2c3d/backups/p-08" },
  };
  const given = { backups: [recreated, ...backups.slice(1)] };
  t.match(prune({ ...given, now: NOW + 29 * DAY }), {
    made: { length: 0 },
    pruned: { reason: "HistoryKept" },
  });
  const [action] = prune({ ...given, now: NOW + 31 * DAY }).plan.actions;
  const args = (action?.object as Job).spec.template.spec?.containers[0]?.args ?? [];
  t.equal(JSON.parse(args[args.indexOf("--recreation") + 1]!).at, formatTime(NOW));
  t.match(prune({ backups: [], foreign: [recreated] }).pruned, {
    status: "False",
    reason: "RemovalDeferred",
    message: /leaves 1 recreated Backups alone/,
  });
});
