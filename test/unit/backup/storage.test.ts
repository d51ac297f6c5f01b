// The encryption key that a Pod was given.

import { symlinkSync } from "node:fs";
import t from "tap";
import { readBackupEncryptionKey, type StorageOptions } from "../../../src/backup/storage.ts";

t.test("only a missing folder means that backups are not encrypted", async (t) => {
  const home = t.testdir({ mounted: { key: "a key of at least thirty-two characters" } });
  symlinkSync("loop", `${home}/loop`);
  const read = (folder: string) =>
    readBackupEncryptionKey({ encryptionDirectory: `${home}/${folder}` } as StorageOptions);
  t.not(await read("mounted"), undefined);
  t.equal(await read("missing"), undefined);
  await t.rejects(read("loop"), { code: "ELOOP" });
});
