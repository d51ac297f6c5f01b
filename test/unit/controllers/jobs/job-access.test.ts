// The flag --restrict-job-access.

import { BACKUP_ACCESS_LABEL } from "../../../../src/api/labels.ts";
import { describeForbiddenAccess } from "../../../../src/controllers/jobs/job-access.ts";

import t from "tap";

t.test("a Job's ServiceAccount or claim needs the label only with the flag", async (t) => {
  const check = (storage: object, restrictsJobAccess: boolean, labels = {}) => {
    const client = { of: () => ({ get: async () => ({ metadata: { labels } }) }) };
    return describeForbiddenAccess({ client, restrictsJobAccess } as never, {
      namespace: "db",
      storage,
    }, new AbortController().signal);
  };
  for (
    const storage of [
      { s3: { serviceAccountName: "x" } },
      { persistentVolumeClaim: { claimName: "x" } },
    ]
  ) {
    t.match(await check(storage, true), [/db\/x needs the label/]);
    t.strictSame(await check(storage, true, { [BACKUP_ACCESS_LABEL]: "true" }), []);
    t.strictSame(await check(storage, false), []);
  }
  t.strictSame(await check({ s3: {} }, true), []);
});
