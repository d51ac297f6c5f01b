// Uploaded objects are read back before success is reported.

import t from "tap";
import { checkBackupStorageAccess } from "../../../../src/backup/create/create.ts";
import { describeChunkUploadProblem } from "../../../../src/backup/create/read-back.ts";
import { FolderStore } from "../../../../src/objectstore/folder.ts";
import { FakeClock } from "../../base/fake-clock.ts";
import { error, listing, type Scripted, serveScript } from "../../objectstore/scripted-s3.ts";

const { signal } = new AbortController();

t.test("every chunk must be listed with its size", async (t) => {
  const store = new FolderStore(t.testdir({ b: { data: { "000000": "abc", "000001": "de" } } }));
  const rows: [sizes: number[], problem: string | undefined][] = [
    [[3, 2], undefined],
    [[3, 5], "b/data/000001 has 2 bytes instead of 5"],
    [[3, 2, 1, 1], "b/data/000002 is missing, and 1 more are missing or differ"],
  ];
  for (const [sizes, problem] of rows) {
    const manifest = { chunks: sizes.map((bytes) => ({ bytes, sha256: "" })) };
    t.equal(await describeChunkUploadProblem(store, { folder: "b", manifest }, signal), problem);
  }
});

t.test("backup check fails unless its object can be read and listed", async (t) => {
  const empty = { status: 200, body: listing([]) };
  const rows: [afterPut: Scripted[], RegExp][] = [
    [[{ status: 404, body: error("NoSuchKey") }], /accepted b-a\/begun but does not have it/],
    [[{ status: 200, body: "other" }], /returns different content/],
    [
      [{ status: 200, body: '{"at":"1970-01-01T00:00:00Z"}' }, empty],
      /does not list an object that was just uploaded: b-a\/begun is missing; check that the endpoint/,
    ],
  ];
  const keysDirectory = t.testdir({ accessKey: "a", secretKey: "s" });
  for (const [afterPut, message] of rows) {
    const { origin: endpoint } = await serveScript(t, [empty, { status: 200 }, ...afterPut]);
    const credentialsSecret = { name: "keys" };
    const checked = checkBackupStorageAccess({
      storage: {
        s3: { bucket: "b", region: "r", endpoint, forcePathStyle: true, credentialsSecret },
      },
      keysDirectory,
      backupsDirectory: "",
      encryptionDirectory: "/nowhere",
      env: {},
      clock: new FakeClock({ now: 0 }),
      path: "b",
      attempt: "a",
    }, signal);
    await t.rejects(checked, { message });
  }
});
