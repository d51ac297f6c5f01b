// Which Jobs without an owner the operator ends.

import t from "tap";
import type { Job } from "../../../../src/api/kinds.ts";
import { isOrphan } from "../../../../src/controllers/jobs/gate.ts";

const ROWS: [args: string[], isOurs: boolean][] = [
  [["backup", "remove", "--path", "db/main/1", "--storage", '{"s3":{}}'], true],
  [["backup", "copy", "--request", "{}", "--request-id", "1"], true],
  [["backup"], false],
  [["backup", "/data", "--tag", "nightly"], false],
  [["backup", "create", "--storage", "s3://bucket"], false],
];

t.test("another program's command named backup is not a copy of the operator's Job", async (t) => {
  for (const [args, isOurs] of ROWS) {
    const spec = { template: { spec: { containers: [{ name: "backup", args }] } } };
    t.equal(isOrphan({ metadata: { name: "j" }, spec } as Job), isOurs, args.join(" "));
  }
});
