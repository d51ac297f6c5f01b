// Whether a re-created Cluster has continued a backup's history under another root.

import t from "tap";
import type { BinaryLogArchiveIndex } from "../../../../src/archive/archive-index.ts";
import {
  markArchiveIfClusterRecreated,
  readArchivesOfSameNameClusters,
} from "../../../../src/backup/archive/recreated-clusters.ts";
import { FolderStore } from "../../../../src/objectstore/folder.ts";
import { putJsonObject } from "../../../../src/objectstore/records.ts";
import { UUID } from "../binlog-builder.ts";

const signal = new AbortController().signal;
const ROOT = "team/db.main.11111111";
const OTHER_UUID = "bbbbbbbb-0000-0000-0000-000000000000";
const head = { until: "2026-01-02T10:00:00.500Z" };
const index: BinaryLogArchiveIndex = { logs: [], checkpoints: [], head, isSuperseded: false };

const rows: [string, { root: string; start: string; gtids: string }, boolean][] = [
  ["on kept volumes", { root: "team/db.main.2", start: "100000", gtids: `${UUID}:1-20` }, true],
  ["from an older backup", { root: "team/db.main.2", start: "110000", gtids: `${UUID}:1-3` }, true],
  ["empty", { root: "team/db.main.2", start: "110000", gtids: `${OTHER_UUID}:1-20` }, false],
  ["a copy that runs in parallel", {
    root: "team/db.main.2",
    start: "095959",
    gtids: `${UUID}:1-20`,
  }, false],
  ["another name", { root: "team/db.main-2.2", start: "110000", gtids: `${UUID}:1-20` }, false],
  ["another prefix", { root: "db.main.2", start: "110000", gtids: `${UUID}:1-20` }, false],
  ["its own archive", { root: ROOT, start: "100000", gtids: `${UUID}:1-20` }, false],
];

for (const [name, { gtids, root, start }, expected] of rows) {
  t.test(`whether a later Cluster supersedes an archive: ${name}`, async (t) => {
    const store = new FolderStore(t.testdir({}));
    const log = `e-0/20260102${start}-0a1b2c3d.000001`;
    const put = (key: string, record: object) =>
      putJsonObject(store, { key: `${root}/logs/${key}`, record }, signal);
    await put(`${log}/begin.json`, { format: 1, previous: "" });
    await put("e-0/20260103000000-0a1b2c3d.000002/begin.json", { format: 1, previous: "" });
    await put("e-0/alive", { until: "2026-01-03T00:00:00Z", gtids, log, bytes: 0 });
    const namesakes = await readArchivesOfSameNameClusters(store, ROOT, signal);
    const backup = { root: ROOT, gtidExecuted: `${UUID}:1-10` };
    t.equal(markArchiveIfClusterRecreated(index, namesakes, backup).isSuperseded, expected);
  });
}
