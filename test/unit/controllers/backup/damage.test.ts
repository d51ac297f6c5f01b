// What a complete Backup shows after a check or a restore has found it damaged.

import t from "tap";
import type { Backup } from "../../../../src/api/backup/backup.ts";
import type { Restore } from "../../../../src/api/backup/restore.ts";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import { findCondition } from "../../../../src/api/conditions.ts";
import { type BackupReaders, deriveDamage } from "../../../../src/controllers/backup/damage.ts";
import {
  followReaders,
  reconcileFinishedBackup,
} from "../../../../src/controllers/backup/finished.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import { aBackup, aSchedule, cluster, pass, ROOT } from "../schedule/builders.ts";

const location = `${ROOT}/backups/p-09-1`;
const NAME = "nightly-20260109030000";
const LOST = `${location}/data/000003 is missing in the storage`;
const at = (day: number): string => `2026-01-${day}T06:00:00Z`;
const condition = (type: string, status: "True" | "False", reason: string, message: string) => (
  { type, status, reason, message, lastTransitionTime: at(11) }
);

function stored(status: Backup["status"] = {}): Backup {
  const backup = aBackup("09", "Complete", "the Job's result");
  const conditions = backup.status?.conditions?.map((one) => ({ ...one, reason: "Stored" }));
  return { ...backup, status: { ...backup.status, conditions, ...status } };
}

function damaged(message: string): Backup {
  return stored({ conditions: [condition("Complete", "True", "Damaged", message)] });
}

const restore = (status: Restore["status"], backup = NAME): Restore => ({
  apiVersion: "mysql.oracle.com/v1alpha1",
  kind: "Restore",
  metadata: { name: "r", namespace: "db" },
  spec: { cluster: { name: "main" }, backup: { name: backup } },
  status: status ?? {},
});
const failed = (error: string): Restore =>
  restore({
    conditions: [condition("Failed", "True", "JobFailed", `Job j has failed: ${error}. Fix it`)],
  });
const restored = (day: number, backup?: string): Restore =>
  restore(
    { timeCompleted: at(day), conditions: [condition("Complete", "True", "Restored", "")] },
    backup,
  );

function checked(damagedBackups: string[], bootstrapAt = "2026-01-01T00:00:00Z"): Cluster {
  const recoveryWindow = { epoch: "e", latest: at(12), damagedBackups };
  return { ...cluster, status: { bootstrap: { at: bootstrapAt }, recoveryWindow } as never };
}

t.test("only an error about the backup's own objects is damage", async (t) => {
  const rows: [string, boolean][] = [
    [LOST, true],
    [`${location}/data/000000 is damaged: its SHA-256 differs from the manifest's`, true],
    [`there is no backup at ${location}: set the path`, true],
    [`cannot use the backup at ${location}: its manifest.json is damaged`, true],
    [`nothing was loaded from ${location}: there is no dump at ${location}`, true],
    [`nothing was loaded from ${location}: the file is truncated or damaged: end of file`, true],
    [`nothing was loaded from ${location}: the dump is not the one that its Backup stored`, true],
    [`there is no backup at ${location}0: set the path`, false],
    [`cannot use the backup at ${location}: the backup is encrypted`, false],
    [`cannot read ${location}/data/000003: 403`, false],
    [`${ROOT}/logs/e/1/000-100 is missing in the storage`, false],
  ];
  for (const [error, isDamage] of rows) {
    t.equal(deriveDamage(stored(), { restores: [failed(error)] }) !== undefined, isDamage, error);
  }
});

t.test("damage lasts until a later read disproves it", async (t) => {
  const byRestore = deriveDamage(stored(), { restores: [failed(LOST)] });
  const byCheck = deriveDamage(stored(), { clusters: [checked([location])] });
  const failedTest = aSchedule(
    {},
    {
      lastDrill: at(13),
      conditions: [
        condition("Verified", "False", "DrillFailed", `Job d could not restore: ${LOST}`),
      ],
    },
  );
  const passedTest = (name: string) =>
    aSchedule(
      {},
      {
        lastVerified: at(12),
        conditions: [condition("Verified", "True", "DrillPassed", `restored Backup ${name} and`)],
      },
    );
  const copy = (initFrom: object): Cluster => ({
    ...cluster,
    metadata: { name: "copy", namespace: "db" },
    spec: { initFrom } as never,
    status: { conditions: [condition("Ready", "False", "RestoreFailed", LOST)] },
  });
  const full = Array.from({ length: 100 }, (_, n) => `other-${n}`);
  const rows: [string, string | undefined, BackupReaders, RegExp?][] = [
    ["nothing is known", undefined, { clusters: [checked([])] }],
    ["the check lists it", undefined, { clusters: [checked([location])] }, /check found/],
    ["the check no longer lists it", byCheck, { clusters: [checked([])] }],
    ["the check's list is full", byCheck, { clusters: [checked(full)] }, /check found/],
    ["the check covers a new history", byCheck, { clusters: [checked([], at(11))] }, /check found/],
    ["the Cluster is deleted", byCheck, {}, /check found/],
    ["a restore test failed", undefined, { schedules: [failedTest] }, /a restore test failed/],
    ["a copy failed", undefined, { clusters: [copy({ backup: { name: NAME } })] }, /Cluster copy/],
    ["a copy from any storage failed", undefined, { clusters: [copy({ location: {} })] }],
    ["the Restore is deleted", byRestore, {}, /Restore r/],
    ["the check reads no content", byRestore, { clusters: [checked([])] }, /Restore r/],
    ["it was restored earlier", byRestore, { restores: [restored(10)] }, /Restore r/],
    ["it was restored later", byRestore, { restores: [failed(LOST), restored(12)] }],
    ["another was restored later", byRestore, { restores: [restored(12, "x")] }, /Restore r/],
    ["it passed a later test", byRestore, { schedules: [passedTest(NAME)] }],
    ["another passed a later test", byRestore, { schedules: [passedTest("x")] }, /Restore r/],
    [
      "it failed a test after the restore",
      byRestore,
      { restores: [restored(12)], schedules: [failedTest] },
      /a restore test failed/,
    ],
  ];
  for (const [name, damage, readers, cause] of rows) {
    const found = deriveDamage(damage === undefined ? stored() : damaged(damage), readers);
    t.match(found ?? "none", cause ?? /^none$/, name);
  }
});

function start(backup: Backup) {
  const objects: Record<string, object[]> = {};
  const listeners: Record<string, (change: object) => void> = {};
  const state = { backup, writes: 0, events: [] as string[], queued: [] as string[] };
  const listOf = (kind: string) => /Backup$/.test(kind) ? [state.backup] : objects[kind] ?? [];
  const stores = {
    of: ({ kind }: { kind: string }) => ({ list: () => listOf(kind), get: () => undefined }),
    follow: ({ kind }: { kind: string }, listener: () => void) => listeners[kind] = listener,
  };
  const apply = async ({ status }: Backup) => {
    state.writes++;
    state.backup = { ...state.backup, status: JSON.parse(JSON.stringify(status)) };
  };
  const emit = (_: Backup, { reason, type }: Record<string, string>) =>
    state.events.push(`${type} ${reason}`);
  const context = {
    ...{ stores, clock: new FakeClock(), recorder: { emit } },
    ...{ client: { of: () => ({ apply }) }, recent: { note() {} } },
  };
  followReaders(stores as never, (key) => state.queued.push(key));
  const set = async (after: Restore | Cluster) => {
    const kind = String(after.kind);
    const [before] = listOf(kind);
    objects[kind] = [after];
    listeners[kind]?.({ before, after });
    await reconcileFinishedBackup(context as never, state.backup, new AbortController().signal);
  };
  return { set, state };
}

t.test("a damaged Backup shows it in its conditions and in one Event, until it is repaired", async (t) => {
  const { set, state } = start(stored());
  await set(checked([]));
  t.strictSame([state.writes, state.queued], [0, []]);
  await set(failed(LOST));
  await set(failed(LOST));
  const shown = { status: "True", reason: "Damaged", message: /Restore r failed.*new backup/ };
  t.match(findCondition(state.backup.status?.conditions, "Complete"), shown);
  t.match(findCondition(state.backup.status?.conditions, "Warning"), shown);
  t.strictSame([state.writes, state.events], [1, ["Warning Damaged"]]);
  t.strictSame(state.queued.splice(0), [`db/${NAME}`]);
  await set(restored(12));
  t.strictSame(state.backup.status, stored().status);
  t.strictSame(state.queued, [`db/${NAME}`]);
});

t.test("damage does not replace another warning", async (t) => {
  const warning = condition("Warning", "True", "Stored", "a view is left out");
  const { set, state } = start(
    stored({ conditions: [...stored().status?.conditions ?? [], warning] }),
  );
  for (const [listed, reason] of [[[location], "Damaged"], [[], "Stored"]] as const) {
    await set(checked([...listed]));
    t.equal(findCondition(state.backup.status?.conditions, "Complete")?.reason, reason);
    t.strictSame(findCondition(state.backup.status?.conditions, "Warning"), warning);
  }
  t.equal(state.queued.length, 2);
});

t.test("a Restore in another namespace does not mark a Backup", async (t) => {
  const { set, state } = start(stored());
  await set({ ...failed(LOST), metadata: { name: "r", namespace: "other" } });
  t.strictSame([state.writes, state.queued], [0, []]);
});

t.test("a schedule does not count a Backup on which a restore has failed", async (t) => {
  const spec = { retention: { keepLast: 1 } };
  const older = aBackup("08", "Complete");
  t.notSame(pass({ spec, backups: [older, stored()] }).made, [], "the older one expires");
  const { healthy, made, status } = pass({ spec, backups: [older, damaged("Restore r failed")] });
  t.strictSame([made, healthy?.reason], [[], "BackupFailed"]);
  t.equal(status.lastComplete, older.status?.timeCompleted);
});

t.test("a restore test clears the damage of the Backup that its field names", async (t) => {
  const damageAfterTestOf = (lastVerifiedBackup: string) => {
    const conditions = [condition("Verified", "True", "DrillPassed", "any wording")];
    const schedule = aSchedule({}, { lastVerified: at(12), lastVerifiedBackup, conditions });
    return deriveDamage(stored(), { restores: [failed(LOST)], schedules: [schedule] });
  };
  t.equal(damageAfterTestOf(stored().metadata.name), undefined);
  t.match(damageAfterTestOf("other"), /damaged/);
});
