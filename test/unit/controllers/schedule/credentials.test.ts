// Which earlier Backups follow their schedule to another Secret.

import t from "tap";
import { planCredentialUpdates } from "../../../../src/controllers/schedule/credentials.ts";
import { aBackup, backupTemplate } from "./builders.ts";

t.test("a Backup follows only within the same storage", async (t) => {
  const credentialsSecret = { name: "new" };
  const bodiesFor = (s3: object) => {
    const storageProvider = { s3: { bucket: "b", credentialsSecret, ...s3 } };
    const spec = { backupTemplate: { ...backupTemplate, storageProvider } };
    return planCredentialUpdates([aBackup("08", "Complete")], spec as never).map(({ body }) =>
      body
    );
  };
  const moved = [{ spec: { storageProvider: { s3: { credentialsSecret } } } }];
  t.strictSame(bodiesFor({}), moved);
  t.strictSame(bodiesFor({ serviceAccountName: "admin" }), moved, "only the Secret changes");
  const others = [
    { bucket: "other" },
    { prefix: "other" },
    { endpoint: "other" },
    { proxy: "http://other" },
    { credentialsSecret: undefined },
    { credentialsSecret: { name: "keys" } },
  ];
  for (const s3 of others) t.strictSame(bodiesFor(s3), [], JSON.stringify(s3));
});
