// Retention and the catalog beside backups that are listed but cannot be read, as in an offline tier.

import { rmSync, writeFileSync } from "node:fs";
import t, { type Test } from "tap";
import { readStoredState } from "../../../src/archive/check.ts";
import { readDistrust } from "../../../src/archive/distrust.ts";
import { addBackupToCatalog } from "../../../src/backup/catalog.ts";
import { findLostBases } from "../../../src/backup/dependents.ts";
import { removeBackup } from "../../../src/backup/remove.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { describeError } from "../../../src/base/errors.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { classifyAzureResponse } from "../../../src/objectstore/azure-protocol.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { isUnreadable, listObjectKeys } from "../../../src/objectstore/object-store.ts";
import { putJsonObject } from "../../../src/objectstore/records.ts";
import { toStoreError } from "../../../src/objectstore/retry.ts";
import { classifyS3Response, type S3Failure } from "../../../src/objectstore/s3-answer.ts";
import { BackupFixture, ROOT } from "./backup-fixture.ts";

const signal = new AbortController().signal;
const GET = { method: "GET", key: "k" } as const;

function s3Error(status: number, code: string): Error {
  const body = Buffer.from(`<Error><Code>${code}</Code></Error>`);
  return toStoreError("get k", classifyS3Response(GET, { status, headers: {}, body }) as S3Failure);
}

function azureError(status: number, code: string): Error {
  const headers = { "x-ms-request-id": "1", "x-ms-error-code": code };
  return toStoreError(
    "get k",
    classifyAzureResponse(GET, { status, headers, body: Buffer.of() }) as S3Failure,
  );
}

/** The full backups a, c and e, each followed by its differential. All but e and f are offline. */
async function stage(t: Test, error: Error, { isOfRelease060 = false } = {}) {
  const fixture = new BackupFixture(t.testdir());
  const { access, objects: store } = fixture;
  const fileOf = (key: string): string => `${access.backupsDirectory}/${ROOT}/backups/${key}`;
  writeFileSync(`${fixture.source}/t.ibd`, "rows");
  const add = async (full: string, differential: string): Promise<void> => {
    const base = await fixture.store(full);
    for (const backup of [base, await fixture.store(differential, base)]) {
      await addBackupToCatalog({ store, key: undefined }, backup, signal);
    }
    if (isOfRelease060) rmSync(fileOf(`${differential}-1/base.${full}-1`));
  };
  await add("a", "b");
  await add("c", "d");
  for (const key of ["holds/pod-1000", "backups/d-1/doubtful"]) {
    await putJsonObject(store, { key: `${ROOT}/${key}`, record: {} }, signal);
  }
  const tier = { offline: await listObjectKeys(store, "", signal) };
  const { get } = FolderStore.prototype;
  t.intercept(FolderStore.prototype, "get", {
    value(this: FolderStore, ...args: Parameters<typeof get>) {
      return tier.offline.includes(args[0]) ? Promise.reject(error) : get.apply(this, args);
    },
  });
  const remove = (name: string): Promise<string> =>
    removeBackup({ ...access, env: {}, clock, log, path: `${ROOT}/backups/${name}` }, signal)
      .then(() => "removed", describeError);
  const left = async (): Promise<string> =>
    (await listObjectKeys(store, `${ROOT}/backups/`, signal))
      .flatMap((key) => /(\w)-1\/manifest/.exec(key)?.[1] ?? []).toSorted().join("");
  return { add, fileOf, left, remove, store, tier };
}

t.test("an offline tier is a permanent error with a remedy, and an outage is not", async (t) => {
  t.match(azureError(409, "BlobArchived").message, /409 BlobArchived; .* rehydrate it/);
  t.match(s3Error(403, "InvalidObjectState").message, /403 InvalidObjectState; .* restore it/);
  t.strictSame([s3Error(503, "SlowDown"), azureError(503, "ServerBusy")].map(isUnreadable), [
    false,
    false,
  ]);
});

for (
  const error of [
    azureError(409, "BlobArchived"),
    s3Error(403, "InvalidObjectState"),
    s3Error(403, "AccessDenied"),
  ]
) {
  t.test(`retention removes what no kept backup needs: ${error.message.split(";")[0]}`, async (t) => {
    const { add, left, remove } = await stage(t, error);
    await add("e", "f");
    t.match(await remove("a"), /the differential backup \S+b-1 needs this backup/);
    t.strictSame([await remove("b"), await remove("a")], ["removed", "removed"]);
    t.match(await remove("c"), /the differential backup \S+d-1 needs this backup/);
    t.equal(await left(), "cdef");
  });
}

t.test("an unreadable differential of release 0.6.0 keeps older bases until it is removed", async (t) => {
  const { add, left, remove } = await stage(t, azureError(409, "BlobArchived"), {
    isOfRelease060: true,
  });
  await add("e", "f");
  t.equal(await remove("b"), "removed");
  t.match(await remove("a"), /a newer differential may need this backup: .*rehydrate/);
  t.match(await remove("e"), /the differential backup \S+f-1 needs/, "an older one is no doubt");
  t.strictSame([await remove("d"), await remove("a")], ["removed", "removed"]);
  t.equal(await left(), "cef");
});

t.test("nothing is removed during an outage", async (t) => {
  const { left, remove } = await stage(t, s3Error(503, "SlowDown"));
  t.match(await remove("b"), /503 SlowDown/);
  t.equal(await left(), "abcd");
});

t.test("marks and the archive's check work beside offline backups", async (t) => {
  for (const isOfRelease060 of [false, true]) {
    await t.test(`release 0.6.0: ${isOfRelease060}`, async (t) => {
      const { add, store, tier } = await stage(t, azureError(409, "BlobArchived"), {
        isOfRelease060,
      });
      tier.offline = tier.offline.filter((key) => key.includes("/backups/"));
      await add("e", "f");
      const { backups } = await readStoredState({ store, root: ROOT, epoch: "e-0" }, signal);
      t.equal(
        backups.map(({ folder }) => folder.at(-3)).toSorted().join(""),
        isOfRelease060 ? "acef" : "abcdef",
      );
      if (isOfRelease060) return;
      t.match(await readDistrust(store, `${ROOT}/backups/d-1`, signal), { level: "doubtful" });
    });
  }
});

t.test("findLostBases() tells a removed base from an offline one", async (t) => {
  const { add, fileOf, store } = await stage(t, azureError(409, "BlobArchived"));
  await add("e", "f");
  const find = () =>
    findLostBases(store, [..."ace"].map((name) => `${ROOT}/backups/${name}-1`), signal);
  t.strictSame(await find(), []);
  rmSync(fileOf("a-1"), { recursive: true });
  rmSync(fileOf("e-1/data/000000"));
  t.strictSame(await find(), [0, 2]);
});
