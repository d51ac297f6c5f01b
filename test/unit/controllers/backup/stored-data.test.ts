// Whose data a Backup names.

import t from "tap";
import { RECORD_ANNOTATION } from "../../../../src/api/labels.ts";
import {
  hasForeignData,
  uncheckedLocationOf,
} from "../../../../src/controllers/backup/stored-data.ts";

const aBackup = (record: object, status: object) =>
  ({
    metadata: {
      ...{ name: "b", namespace: "db", uid: "new" },
      annotations: { [RECORD_ANNOTATION]: JSON.stringify({ name: "b", uid: "old", ...record }) },
    },
    status,
  }) as never;

t.test("a backup's path decides whether it is another namespace's", async (t) => {
  const physical = (namespace: string) =>
    `a.b/${namespace}.main.0a1b2c3d/backups/20260101T030000Z-11111111-22222222`;
  const rows: [string, string, boolean][] = [
    [physical("db"), "old", false],
    [physical("my-db"), "old", true],
    [physical("prod"), "new", true],
    ["main-b.v2.db-11111111.20260101030000.sql.enc", "old", false],
    ["main-b.db.db-2-11111111.20260101030000.sql.gz", "old", true],
    ["main-b.20260101030000.sql.gz", "new", false],
    ["main-b.20260101030000.sql.gz", "old", true],
  ];
  for (const [location, uid, isForeign] of rows) {
    t.equal(hasForeignData(aBackup({ uid }, { outcome: { location } })), isForeign, location);
  }
});

t.test("initFrom takes the recorded location only while no Job can check it", async (t) => {
  const outcome = { location: "here" };
  const locationWith = (reason: string, record: object) =>
    uncheckedLocationOf(aBackup(record, { conditions: [{ reason }] }));
  const distrust = { ...outcome, level: "doubtful", cause: "" };
  t.equal(locationWith("ClusterNotReady", { status: { outcome } }), "here");
  t.equal(locationWith("Refused", { status: { outcome } }), undefined);
  t.equal(locationWith("ClusterNotReady", { status: { outcome }, name: "other" }), undefined);
  t.equal(locationWith("ClusterNotReady", { status: { outcome, distrust } }), undefined);
});
