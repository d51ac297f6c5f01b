// Which base a schedule proposes, what retention spares, and what a differential takes from its base.

import t from "tap";
import {
  type Backup,
  parseBackupSpec,
  renderBackupResult,
} from "../../../../src/api/backup/backup.ts";
import { parseScheduleSpec } from "../../../../src/api/backup/backup-schedule.ts";
import { BASE_ANNOTATION, FULL_BECAUSE_ANNOTATION } from "../../../../src/api/backup/base.ts";
import { deriveDamage, deriveDamagedStatus } from "../../../../src/controllers/backup/damage.ts";
import { inheritedDistrustOf } from "../../../../src/controllers/backup/distrust.ts";
import { deriveBackupStatus, planBackup } from "../../../../src/controllers/backup/plan.ts";
import { aJob, aTry } from "../job-builders.ts";
import {
  aBackup,
  aSchedule,
  backupTemplate,
  cluster,
  pass,
  ROOT,
  statefulSet,
} from "./builders.ts";

const locationOf = (day: string): string => `${ROOT}/backups/p-${day}-1`;

function made(
  day: string,
  base?: string,
  status: Backup["status"] = {},
  type = "Complete",
): Backup {
  const backup = aBackup(day, (type || undefined) as "Complete");
  const annotations: Record<string, string> = base ? { [BASE_ANNOTATION]: locationOf(base) } : {};
  return {
    ...backup,
    metadata: { ...backup.metadata, annotations, uid: day },
    status: { ...backup.status, ...status },
  };
}

const FULL = { full: { because: "the key has changed" } };
const DOUBT = { distrust: { level: "doubtful", cause: "X", location: locationOf("08") } } as const;
const damaged = (backup: Backup, message: string): Backup => (
  { ...backup, status: deriveDamagedStatus(backup.status ?? {}, message, 0) }
);

t.test("the next Backup is a differential of the last full one, unless that is in doubt", async (t) => {
  const elsewhere = {
    ...made("08"),
    spec: { ...backupTemplate, storageProvider: { s3: { bucket: "c" } } },
  };
  const rows: [string, Backup[], RegExp][] = [
    ["the first", [], /no Backup that could be its base/],
    ["after a full backup", [made("08")], /p-08-1$/],
    ["after a differential", [made("08"), made("09", "08")], /p-08-1$/],
    ["after a failed one", [made("08"), made("09", undefined, {}, "Failed")], /p-08-1$/],
    ["after a Job chose a full backup", [made("08"), made("09", "08", FULL)], /p-09-1$/],
    ["on the sixth day", [made("04")], /p-04-1$/],
    ["on the seventh day", [made("03")], /is 7d old/],
    ["on that day, after a late start", [
      made("03", undefined, { timeStarted: "2026-01-03T05:00:00Z" }),
    ], /7d old/],
    ["a doubtful base", [made("07"), made("08", undefined, DOUBT)], /is doubtful/],
    ["a damaged base", [made("07"), damaged(made("08"), "lost")], /is damaged/],
    ["another storage", [elsewhere], /another storage/],
  ];
  const due = { last: "2026-01-09T03:00:00Z", now: Date.parse("2026-01-10T03:00:00Z") };
  for (const [name, backups, expected] of rows) {
    const { annotations = {} } =
      pass({ ...due, spec: { fullEvery: "7d" }, backups }).plan.actions[0]!.object.metadata;
    t.match(annotations[BASE_ANNOTATION] ?? annotations[FULL_BECAUSE_ANNOTATION], expected, name);
  }
  const plain = pass({ ...due, backups: [made("08")] }).plan.actions[0]!.object.metadata;
  t.notMatch(JSON.stringify(plain.annotations), /base|because/, "without fullEvery");
});

t.test("fullEvery needs a duration and a physical backup", async (t) => {
  const isValid = (spec: object): boolean => parseScheduleSpec(aSchedule(spec).spec).ok;
  t.strictSame(
    ["7d", "12h", "90m", "7", "0d", "1w", "1.5d"].map((fullEvery) => isValid({ fullEvery })),
    [
      ...[true, true, true],
      ...[false, false, false, false],
    ],
  );
  const executor = { mysqldump: { databases: [{ name: "shop" }] } };
  t.notOk(isValid({ fullEvery: "7d", backupTemplate: { ...backupTemplate, executor } }));
});

t.test("retention removes a base only after its last differential", async (t) => {
  const rows: [string, Backup[], string[]][] = [
    ["a kept differential", [made("07"), made("08", "07"), made("09", "07")], ["08"]],
    ["a running one", [made("07"), made("08"), made("09", "07", {}, "")], []],
    ["an expired one", [made("07"), made("08", "07"), made("09")], ["08"]],
    ["none", [made("07"), made("09")], ["07"]],
    ["a Job that took a full backup", [made("07"), made("09", "07", FULL)], ["07"]],
    [
      "only the status names it",
      [made("07"), made("09", undefined, { base: locationOf("07") })],
      [],
    ],
  ];
  for (const [name, backups, expected] of rows) {
    const { made: writes } = pass({ spec: { retention: { keepLast: 1 } }, backups });
    t.strictSame(writes.map((write) => /202601(\d\d)/.exec(write)?.[1]), expected, name);
  }
});

t.test("the Job gets the base, and the status says what it has stored", async (t) => {
  const requested = made("09", "08", {}, "");
  const because = { [FULL_BECAUSE_ANNOTATION]: "it is due" };
  const due = { ...requested, metadata: { ...requested.metadata, annotations: because } };
  const input = (backup: Backup) => (
    {
      backup,
      parsed: parseBackupSpec(backup.spec),
      cluster,
      statefulSet,
      missing: [],
      jobs: [],
      pods: [],
    }
  );
  const variableOf = (backup: Backup) =>
    planBackup(input(backup)).create?.spec.template.spec?.containers[0]?.env
      ?.find(({ name }) => name === "MYSQL_BACKUP_BASE")?.value;
  t.strictSame([requested, due, made("09", undefined, {}, "")].map(variableOf), [
    locationOf("08"),
    "new",
    undefined,
  ]);

  const rows: [Backup, object, object, RegExp][] = [
    [
      requested,
      { base: locationOf("08") },
      { base: locationOf("08"), full: undefined },
      /a differential of .*p-08-1$/,
    ],
    [requested, FULL, { base: undefined, ...FULL }, /full backup, because the key has changed$/],
    [due, {}, { full: { because: "it is due" } }, /because it is due$/],
  ];
  for (const [backup, kind, status, message] of rows) {
    const common = {
      instance: "main-1",
      version: "9.7.4",
      completedAt: "",
      bytes: 1,
      storedBytes: 1,
    };
    const result = renderBackupResult({ ...common, location: "l", donorChecked: true, ...kind });
    const snapshot = {
      ...input(backup),
      jobs: [aJob("j", "complete")],
      pods: [aTry("backup", 1, [0, result])],
    };
    const plan = planBackup(snapshot);
    t.match(plan, { reason: "Stored", message, hasWarning: false });
    t.match(deriveBackupStatus(snapshot, plan), status);
  }
});

t.test("a base's damage and distrust reach its differentials", async (t) => {
  const [base, differential, other] = [made("07"), made("08", "07"), made("06")];
  const full = { because: "it has lost a chunk", isBaseDamaged: true };
  const finder = made("09", "07", { full, timeStarted: "2026-01-09T03:00:00Z" });
  const backups = [other, base, differential, finder];
  const found = backups.map((one) => deriveDamage(one, { backups }));
  t.strictSame(found.map(Boolean), [false, true, true, false], "the next backup's check finds it");

  const known = [damaged(base, found[1] ?? ""), damaged(differential, found[2] ?? "")] as const;
  t.ok(deriveDamage(differential, { backups: [known[0]] }), "the base's status keeps it");
  const restoreOf = ({ metadata: { name } }: Backup) => ({
    metadata: { name },
    spec: { backup: { name } },
    status: {
      timeCompleted: "2026-01-10T00:00:00Z",
      conditions: [{ type: "Complete", status: "True" }],
    },
  } as never);
  const after = (restored: Backup) =>
    known.map((one) => !!deriveDamage(one, { backups: known, restores: [restoreOf(restored)] }));
  t.strictSame(after(base), [false, false], "a restore of the base clears both");
  t.strictSame(after(differential), [true, false]);

  const doubted = [made("08", undefined, DOUBT), other];
  t.strictSame(inheritedDistrustOf(made("09", "08"), doubted), {
    level: "doubtful",
    cause: "its base is doubtful: X",
    location: locationOf("09"),
  });
  t.equal(inheritedDistrustOf(made("09", "06"), doubted), undefined);
});
