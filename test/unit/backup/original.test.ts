// A recreated Backup's data stays while its original Cluster writes to the storage.

import t from "tap";
import { removeBackup } from "../../../src/backup/remove.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { listObjectKeys } from "../../../src/objectstore/object-store.ts";
import { putJsonObject } from "../../../src/objectstore/records.ts";
import { safety } from "../../safety.ts";
import { FakeClock } from "../base/fake-clock.ts";

const signal = new AbortController().signal;
const ROOT = "p/db.main.0a1b2c3d";
const PHYSICAL = `${ROOT}/backups/20260101T030000Z-11111111`;
const dump = (owner: string, day: string) => `p/main-b.${owner}.202601${day}030000.sql.gz`;
const DUMP = dump("db-11111111", "01");
const ALIVE = `${ROOT}/logs/e/alive`;

const ROWS: [string, string, string, boolean, object?][] = [
  ["a later checkpoint", PHYSICAL, ALIVE, false, { until: "2026-01-11T00:00:00Z" }],
  ["an earlier checkpoint", PHYSICAL, ALIVE, true, { until: "2026-01-09T00:00:00Z" }],
  ["a later backup", PHYSICAL, `${ROOT}/backups/20260111T030000Z-22222222-a/begun`, false],
  ["an earlier backup", PHYSICAL, `${ROOT}/backups/20260109T030000Z-22222222-a/begun`, true],
  ["the copy's backup", PHYSICAL, "p/db.main.ffffffff/backups/20260111T030000Z-22222222-a/x", true],
  ["a later dump", DUMP, dump("db-22222222", "11"), false],
  ["an earlier dump", DUMP, dump("db-22222222", "09"), true],
  ["the copy's dump", DUMP, dump("db-33333333", "11"), true],
  ["another namespace's dump", DUMP, dump("db-2-22222222", "11"), true],
];

for (const [name, path, key, isRemoved, record = {}] of ROWS) {
  t.test(`beside ${name}, the backup ${isRemoved ? "is removed" : "stays"}`, async (t) => {
    const backupsDirectory = t.testdir({});
    const store = new FolderStore(backupsDirectory);
    await putJsonObject(store, { key, record }, signal);
    await putJsonObject(store, { key: path === DUMP ? path : `${path}-a/begun`, record }, signal);
    const removal = removeBackup({
      ...{ log, clock: new FakeClock(), env: {}, path, clusterName: "main" },
      storage: { persistentVolumeClaim: { claimName: "backups" } },
      ...{ backupsDirectory, keysDirectory: "", encryptionDirectory: "" },
      recreation: { at: "2026-01-10T00:00:00Z", known: ["33333333"] },
    }, signal);
    if (isRemoved) await removal;
    else await t.rejects(removal, { message: /nothing was removed, because the original/ });
    const left = await listObjectKeys(store, path, signal);
    t.equal(left.length, isRemoved ? 0 : 1, safety("the stored objects"));
  });
}
