// `kubectl mysql backup list`, and `backup now --wait`.

import t from "tap";
import { listBackups } from "../../../src/plugin/backup/list.ts";
import { backUp } from "../../../src/plugin/backup/now.ts";
import { classifyBackup } from "../../../src/plugin/backup/state.ts";
import { KubectlError } from "../../../src/plugin/kubectl.ts";
import { skippingClock } from "../verify/builders.ts";

const is = (type: string, message = "", reason = "") => ({ type, status: "True", message, reason });
const COMPLETE = {
  conditions: [is("Complete")],
  outcome: { location: "db/main/1" },
  timeCompleted: "2026-01-02T00:00:00Z",
  size: "1 GiB",
  storedSize: "0.5 GiB",
};
const REJECTED = { ...COMPLETE, distrust: { level: "rejected", cause: "main-1 differs" } };
const DOUBTFUL = { ...COMPLETE, distrust: { level: "doubtful", cause: "the data differs" } };
const FAILED = { conditions: [is("Failed", "no space")] };
const WAITING = { conditions: [is("Reconciling", "the Secret is missing")] };
const CLUSTER = {
  metadata: { name: "main" },
  spec: { archive: { storageProvider: {} } },
  status: { recoveryWindow: { earliest: "2026-01-02T00:00:00Z", latest: "2026-01-03T00:00:00Z" } },
};

const aBackup = (status: object, name = "b", cluster = "main"): never =>
  ({ metadata: { name }, spec: { cluster: { name: cluster } }, status }) as never;

function list(items: readonly object[], cluster?: object, args = ["main"]) {
  const get = (kind: string, name?: string): object => {
    if (kind.startsWith("mysqlbackups")) return { items };
    if (cluster === undefined) throw new KubectlError("(NotFound)");
    return name ? cluster : { items: [cluster] };
  };
  return listBackups({ get } as never, args);
}

t.test("a Backup's state says whether it can be restored", async (t) => {
  const rows = [
    [{}, "Waiting", "the operator"],
    [WAITING, "Waiting", "Secret is missing"],
    [
      { conditions: [is("Running", "A Job runs")], progress: "40 %" },
      "Running",
      "A Job runs. 40 %",
    ],
    [FAILED, "Failed", "no space"],
    [COMPLETE, "Complete", /^$/],
    [{ conditions: [is("Complete"), is("Warning", "a view is left out")] }, "Complete", "a view"],
    [{ conditions: [is("Complete", "a chunk is lost", "Damaged")] }, "Damaged", "a chunk"],
    [REJECTED, "Rejected", "main-1 differs"],
    [DOUBTFUL, "Doubtful", "the data differs"],
  ] as const;
  for (const [status, state, note] of rows) {
    t.match(classifyBackup(aBackup(status)), { state, note });
  }
});

t.test("the list has the Cluster's Backups by time, their problems and the window", async (t) => {
  const older = aBackup({ ...REJECTED, timeCompleted: "2026-01-01T00:00:00Z" }, "z");
  const { data, text } = list([aBackup(COMPLETE), older, aBackup({}, "x", "other")], CLUSTER, []);
  t.equal(
    text,
    `NAME  STATE     METHOD    COMPLETED             SIZE   STORED   LOCATION   BASE
z     Rejected  physical  2026-01-01T00:00:00Z  1 GiB  0.5 GiB  db/main/1
b     Complete  physical  2026-01-02T00:00:00Z  1 GiB  0.5 GiB  db/main/1

z: the backup is rejected, because main-1 differs

Recovery window: 2026-01-02T00:00:00Z to 2026-01-03T00:00:00Z
`,
  );
  t.match(data, { items: [{ state: "Rejected" }, { state: "Complete" }], ...CLUSTER.status });
});

t.test("a differential shows what it stores, and its base", async (t) => {
  const status = { storedSize: "0.9 MiB", outcome: { location: "db/main/2" }, base: "db/main/1" };
  const differential = aBackup({ ...COMPLETE, ...status }, "d");
  t.match(list([aBackup(COMPLETE), differential]).text, /differential .* 0.9 MiB +db.main.2 +b\n/);
  t.match(list([differential]).text, /db.main.2 +db.main.1\n/, "a base without a Backup object");
});

t.test("the list says what is missing, and outlives the Cluster", async (t) => {
  t.match(list([], {}).text, /no Backup objects[^]*spec.archive is not set/);
  t.match(list([aBackup(COMPLETE)]).text, /Complete[^]*window not shown: \(NotFound\)/);
  t.throws(() => list([]), /No Backup names Cluster main/);
});

t.test("--wait succeeds only with a backup that can be restored", async (t) => {
  const lines: string[] = [];
  const wait = (...statuses: object[]) => {
    const get = (kind: string): object => {
      if (kind.startsWith("mysqlclusters")) return CLUSTER;
      if (kind.includes("schedules")) return { items: [] };
      return aBackup(statuses.length > 1 ? statuses.shift()! : statuses[0]!);
    };
    const io = { clock: skippingClock(), progress: (line: string) => lines.push(line) };
    const kubectl = { get, run: () => JSON.stringify(aBackup({})) };
    return backUp(kubectl as never, ["main"], { wait: true }, io);
  };
  t.match(await wait(WAITING, WAITING, COMPLETE), {
    text: "Backup b is complete: db/main/1\n",
    data: { status: COMPLETE },
  });
  t.strictSame(lines, ["Backup b created", "the Secret is missing"]);
  t.match(await wait(DOUBTFUL), { text: "Warning: the backup is doubtful" });
  await t.rejects(wait(WAITING, FAILED), /Failed: no space/);
  await t.rejects(wait(REJECTED), /Rejected/);
  await t.rejects(wait(WAITING), /within 30m: the Secret is missing/);
});

const AS_SNAPSHOT = {
  cluster: { name: "main" },
  executor: { physical: { volumeSnapshotClassName: "fast" } },
};

t.test("the list names a snapshot in place of a location, and warns without an upload", async (t) => {
  const status = { ...COMPLETE, volumeSnapshot: { name: "s-1" } };
  const snapshot = { metadata: { name: "s" }, spec: AS_SNAPSHOT, status };
  t.match(
    list([snapshot]).text,
    /s +Complete +snapshot .*VolumeSnapshot.s-1\n[^]*only volume snapshots/,
  );
  t.notMatch(list([snapshot, aBackup(COMPLETE)]).text, "only volume snapshots");
});

t.test("backup now takes a snapshot only if it is named, or no schedule uploads", async (t) => {
  const upload = { cluster: { name: "main" } };
  const templates = { hourly: AS_SNAPSHOT, daily: AS_SNAPSHOT, weekly: upload, monthly: upload };
  const rows = [
    [["hourly", "weekly"], undefined, [upload], /^Backup created;/],
    [["hourly", "weekly"], "hourly", [AS_SNAPSHOT], /as a volume snapshot/],
    [["hourly"], undefined, [AS_SNAPSHOT], /as a volume snapshot/],
    [["hourly", "daily"], undefined, [], /one of hourly, daily/],
    [["hourly", "weekly", "monthly"], undefined, [], /one of hourly, weekly, monthly/],
  ] as const;
  for (const [names, schedule, expected, text] of rows) {
    const items = names.map((name) => ({
      metadata: { name },
      spec: { backupTemplate: templates[name] },
    }));
    const created: object[] = [];
    const kubectl = {
      get: (kind: string) => kind.includes("schedules") ? { items } : CLUSTER,
      run(_args: string[], input: string) {
        created.push(JSON.parse(input).spec);
        return input;
      },
    };
    t.match(await backUp(kubectl as never, ["main"], { schedule }), { text });
    t.strictSame(created, expected);
  }
});
