// The operator and the agents compare hashes of my.cnf, so both must decode the file alike.

import { writeFileSync } from "node:fs";
import t from "tap";
import { readOptionalFile } from "../../../../../src/agent/init/files.ts";
import { checkReferencedObjects } from "../../../../../src/controllers/cluster/observe/references.ts";
import type { KubeClient } from "../../../../../src/kube/client.ts";
import { aCluster, aSnapshot } from "../builders.ts";

const TEXT = "[mysqld]\r\nwait_timeout = 99\r\n";
const cluster = aCluster({ config: { name: "mine" } });
const { parsed } = aSnapshot({ cluster });
const mounted = `${t.testdir({})}/my.cnf`;

// kubectl stores all of these in `data`, because they are valid UTF-8.
const FILES = {
  "plain": Buffer.from(TEXT),
  "UTF-8 with a byte order mark": Buffer.from(`\uFEFF${TEXT}`),
  "UTF-16 without a byte order mark": Buffer.from(TEXT, "utf16le"),
};

for (const [name, bytes] of Object.entries(FILES)) {
  t.test(`the operator and the agent decode my.cnf alike: ${name}`, async (t) => {
    if (!parsed.ok) throw new Error("invalid spec");
    const get = () => Promise.resolve({ data: { "my.cnf": bytes.toString() } });
    const client = { of: () => ({ get }) } as unknown as KubeClient;
    const { userText } = await checkReferencedObjects(client, cluster, {
      spec: parsed.spec,
      getSecret: () => Promise.resolve(undefined),
      running: undefined,
      signal: new AbortController().signal,
    });
    writeFileSync(mounted, bytes);
    t.strictSame([userText, await readOptionalFile(mounted)], [TEXT, TEXT]);
  });
}
