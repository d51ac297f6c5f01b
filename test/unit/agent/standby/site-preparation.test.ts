// Which new groups get a site record. A group without one takes writes.

import t from "tap";
import { writeFirstSiteRecord } from "../../../../src/agent/standby/site-preparation.ts";

t.test("a recloned standby gets its record although spec.replica was removed", async (t) => {
  const rows: [string, object, object, boolean][] = [
    ["a standby", { replica: { enabled: true } }, {}, true],
    ["a reclone", {}, { restore: { isStandby: true } }, true],
    ["a Restore", {}, { restore: {} }, false],
    ["a plain Cluster", {}, {}, false],
  ];
  for (const [name, spec, bootstrap, expected] of rows) {
    let hasSession = false;
    const local = { withSession: () => Promise.resolve(hasSession = true) };
    await writeFirstSiteRecord({ cluster: { spec, bootstrap } } as never, local as never);
    t.equal(hasSession, expected, name);
  }
});
