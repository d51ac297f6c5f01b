// The refusals of the snapshot Jobs, and what release 0.6.0 does with their manifests.

import { createHash } from "node:crypto";
import { cp, mkdir, open, readdir, readFile, rm, writeFile } from "node:fs/promises";
import type { Test } from "tap";
import { ROOT_PASSWORD } from "../../fixtures/mysqld/mod.ts";
import { DATA_MARK_FILES } from "../../src/api/agent/pod-paths.ts";
import { readBackupEncryptionKey } from "../../src/backup/storage.ts";
import { TerminalError } from "../../src/base/errors.ts";
import { readPageState } from "../../src/mysql/pages/state.ts";
import { exists, FolderStore } from "../../src/objectstore/folder.ts";
import { waitFor } from "../e2e/wait.ts";
import { unpackReleasedSource } from "../releases.ts";
import { safety } from "../safety.ts";
import { withSession } from "./mysql-session.ts";
import { ROOT } from "./recovery-stage.ts";
import { signal, type Snapshot, type SnapshotStage } from "./snapshot-stage.ts";

/** A Job does not retry after such an error. */
export async function refuses(t: Test, work: Promise<unknown>, message: RegExp, title: string) {
  const error = await work.then(() => undefined, (thrown) => thrown);
  t.match(error, { message }, title);
  t.type(error, TerminalError, "without a retry");
}

/** The hash of each file, by its path. */
export async function hashFiles(folder: string): Promise<Record<string, string>> {
  const hashes: Record<string, string> = {};
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = `${entry.parentPath}/${entry.name}`;
    const data = entry.isFile() ? await readFile(path) : "";
    hashes[path.slice(folder.length)] = createHash("sha1").update(data).digest("hex");
  }
  return hashes;
}

/** The last page is unused, so neither the redo log nor the doublewrite buffer repairs it. */
async function damagePage(dataDirectory: string): Promise<void> {
  await using file = await open(`${dataDirectory}/app/big.ibd`, "r+");
  await file.write(Buffer.alloc(16_384, "damage"), 0, 16_384, (await file.stat()).size - 16_384);
}

export async function testRefusals(t: Test, stage: SnapshotStage, proven: Snapshot) {
  const { ledger, primary, secondary } = stage;
  const hasManifest = ({ folder }: Snapshot) =>
    exists(`${stage.folder}/store/${folder}/manifest.json`);

  await t.test(safety("relaxed durability is refused"), async (t) => {
    for (
      const [name, relaxed, durable] of [
        ["sync_binlog", 0, 1],
        ["innodb_flush_log_at_trx_commit", 2, 1],
        ["innodb_doublewrite", "DETECT_ONLY", "DETECT_AND_RECOVER"],
      ]
    ) {
      await secondary.server.query(`SET GLOBAL ${name} = ${relaxed}`);
      await refuses(t, stage.chooseDonor(), new RegExp(`because of ${name}\\.`), `${name}`);
      await secondary.server.query(`SET GLOBAL ${name} = ${durable}`);
    }
  });

  const older = await stage.cut(proven);
  await ledger.write("commits0");
  const snapshot = await stage.cut(await stage.chooseDonor());

  await t.test(safety("the proof refuses a wrong snapshot"), async (t) => {
    const proveImageOf = ({ image }: Snapshot) => stage.prove({ ...snapshot, image });
    await refuses(t, proveImageOf(older), /lacks the transactions/, "an older one");
    const other = await stage.cut({ ...snapshot, member: primary });
    await refuses(t, proveImageOf(other), /does not have the data/, "one of a replaced volume");
    for (const name of Object.values(DATA_MARK_FILES)) {
      const proof = stage.prove(snapshot, "Start", (data) => writeFile(`${data}/${name}`, ""));
      await refuses(t, proof, new RegExp(`marked its data with ${name}`), name);
    }
    t.notOk(await hasManifest(snapshot));
  });

  await t.test(safety("a damaged page is found"), async (t) => {
    const message = /is damaged: .*app\/big\.ibd/;
    await t.rejects(stage.prove(snapshot, "Check", damagePage), { message }, "by verify: Check");
    t.notOk(await hasManifest(snapshot));
    // Both members have the same Pod name, so the request reaches one of them.
    const states = stage.members.map(({ server }) => withSession(server, readPageState));
    t.strictSame((await Promise.all(states)).toSorted(), ["checked", "requested"]);

    await using volume = await stage.copy(proven);
    await damagePage(`${volume.path}/data`);
    await using pod = await stage.restorePod(proven, volume, { checksPages: true });
    await pod.prepare();
    await refuses(t, pod.finish(), message, "by --check-pages");
    t.notOk(await exists(`${volume.path}/data.restored`));
  });

  await t.test(safety("a snapshot's manifest is not restored as an empty upload"), async (t) => {
    const volume = `${stage.folder}/empty`;
    await mkdir(volume);
    const download = await stage.pod({ path: proven.folder, volume });
    await refuses(t, download.prepare(), /is the VolumeSnapshot s\./, "without --snapshot");
    const copy = await stage.pod({ path: proven.folder, snapshot: proven.folder, volume });
    await refuses(t, copy.prepare(), /has no copy of VolumeSnapshot s/, "on an empty volume");
    t.strictSame(await readdir(volume), []);
  });

  await t.test(safety("the proof refuses a member that was cloned meanwhile"), async (t) => {
    const { server } = secondary;
    // CLONE writes a file of this name.
    await primary.server.query("DROP DATABASE ib_buffer_pool");
    await stage.chooseDonor();
    await server.query("STOP GROUP_REPLICATION");
    await server.query("SET GLOBAL super_read_only = OFF");
    // Their locks would block the clone.
    for (const { data } of await server.query("XA RECOVER")) {
      (await server.hold("SET sql_log_bin = 0", `XA ROLLBACK '${data}'`))();
    }
    await server.query(`SET GLOBAL clone_valid_donor_list = '${primary.server.address}'`);
    await server.query(
      `CLONE INSTANCE FROM root@'127.0.0.1':${primary.server.port} IDENTIFIED BY '${ROOT_PASSWORD}'`,
    );
    const online = "SELECT 1 FROM performance_schema.replication_group_members " +
      "WHERE MEMBER_STATE = 'ONLINE'";
    const isBack = async () =>
      (await server.query(online).catch(() => [])).length === 2 || "not yet";
    await waitFor("the cloned member", 180_000, isBack, 500);
    await refuses(t, stage.prove(snapshot), /was replaced or upgraded meanwhile/, "it is refused");
    t.notOk(await hasManifest(snapshot));
  });
}

/** The storage has an upload, older logs that it does not need, and the manifest of `plain`. */
export async function testOlderRelease(t: Test, stage: SnapshotStage, plain: Snapshot) {
  const { folder, recovery: { place } } = stage;
  unpackReleasedSource("0.6.0", `${folder}/0.6.0`);
  const load = (file: string) => import(`${folder}/0.6.0/src/backup/${file}.ts`);
  const { decodeManifest, pruneArchivedLogs, restoreBackup } = Object.assign(
    {},
    ...await Promise.all(["manifest", "restore", "archive/prune"].map(load)),
  );
  await mkdir(place.encryptionDirectory);
  t.teardown(() => rm(place.encryptionDirectory, { recursive: true }));
  await writeFile(`${place.encryptionDirectory}/key`, "a key of more than thirty-two characters");
  const key = await readBackupEncryptionKey(place);
  const encrypted = await stage.cut(await stage.chooseDonor());
  await stage.prove(encrypted);

  const pruneWithout = async (...snapshots: Snapshot[]): Promise<number> => {
    const copy = `${folder}/pruned`;
    await rm(copy, { recursive: true, force: true });
    await cp(place.backupsDirectory, copy, { recursive: true });
    for (const one of snapshots) await rm(`${copy}/${one.folder}`, { recursive: true });
    const location = { ...place, store: new FolderStore(copy), root: ROOT, key };
    return await pruneArchivedLogs(location, signal());
  };
  for (const [snapshot, other] of [[plain, encrypted], [encrypted, plain]] as const) {
    const path = snapshot.folder;
    const data = await readFile(`${place.backupsDirectory}/${path}/manifest.json`);
    t.equal(data.includes("volumeSnapshot"), snapshot === plain, "only one manifest is readable");
    await t.rejects(decodeManifest(data, key), { message: /its format is 3/ });
    const volumeDirectory = `${folder}/never`;
    await t.rejects(restoreBackup({ ...place, path, until: "", volumeDirectory }, signal()), {
      cause: { message: /its format is 3/ },
    });
    t.notOk(await exists(volumeDirectory), "nothing is written");
    t.equal(await pruneWithout(other), 0, "no log is removed");
  }
  t.ok(await pruneWithout(plain, encrypted) > 0, "it prunes again without the manifests");
}
