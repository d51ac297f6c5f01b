// The operator and the agents compare hashes of my.cnf, so both must decode the file alike.

import { isUtf8 } from "node:buffer";
import { writeFileSync } from "node:fs";
import t from "tap";
import { readOptionalFile } from "../../../../../src/agent/init/files.ts";
import { CLUSTER_LABEL } from "../../../../../src/api/labels.ts";
import { checkReferencedObjects } from "../../../../../src/controllers/cluster/observe/references.ts";
import type { KubeClient } from "../../../../../src/kube/client.ts";
import { aCluster, aSnapshot } from "../builders.ts";

const TEXT = "[mysqld]\r\nwait_timeout = 99\r\n";
const cluster = aCluster({ config: { name: "mine" } });
const { parsed } = aSnapshot({ cluster });
const mounted = `${t.testdir({})}/my.cnf`;

const FILES: Record<string, [Buffer, string]> = {
  "plain": [Buffer.from(TEXT), TEXT],
  "UTF-8 with a byte order mark": [Buffer.from(`\uFEFF${TEXT}`), TEXT],
  "a Latin-1 comment": [Buffer.from(`${TEXT}# café`, "latin1"), `${TEXT}# caf\uFFFD`],
};

for (const [name, [bytes, text]] of Object.entries(FILES)) {
  t.test(`the operator and the agent decode my.cnf alike: ${name}`, async (t) => {
    if (!parsed.ok) throw new Error("invalid spec");
    const configMap = isUtf8(bytes)
      ? { data: { "my.cnf": bytes.toString() } }
      : { binaryData: { "my.cnf": bytes.toString("base64") } };
    const get = () => Promise.resolve(configMap);
    const client = { of: () => ({ get }) } as unknown as KubeClient;
    const { userText } = await checkReferencedObjects(client, cluster, {
      spec: parsed.spec,
      getSecret: () => Promise.resolve(undefined),
      running: undefined,
      signal: new AbortController().signal,
    });
    writeFileSync(mounted, bytes);
    t.strictSame([userText, await readOptionalFile(mounted)], [text, text]);
  });
}

t.test("a recreated Cluster does not start empty beside its default claims", async (t) => {
  const rows = [
    ["another claim name", "mysql", ["data-main-0"], true],
    ["the same claim name", "data", ["data-main-0"], false],
    ["no earlier claim", "mysql", [], false],
    ["claims of its own", "mysql", ["data-main-0", "mysql-main-0"], false],
  ] as const;
  for (const [title, name, claims, isRefused] of rows) {
    const spec = { resources: { requests: { storage: "1Gi" } } };
    const cluster = aCluster({ volumeClaimTemplate: { metadata: { name }, spec } });
    const { parsed } = aSnapshot({ cluster });
    if (!parsed.ok) throw new Error("invalid spec");
    const get = async ({ name }: { name: never }) =>
      claims.includes(name)
        ? { metadata: { name, labels: { [CLUSTER_LABEL]: "main" } } }
        : undefined;
    const { missingReferences } = await checkReferencedObjects(
      { of: () => ({ get }) } as never,
      cluster,
      {
        spec: parsed.spec,
        getSecret: async () => undefined,
        running: undefined,
        signal: new AbortController().signal,
      },
    );
    t.equal(
      missingReferences.join().includes("The claim data-main-0 has the data"),
      isRefused,
      title,
    );
  }
});
