// The agent and the Jobs read the same login from the source's Secret.

import t from "tap";
import { SourceCredentials } from "../../../../src/agent/standby/source-credentials.ts";
import type { ReplicaSpec } from "../../../../src/api/cluster/replica-fields.ts";
import { systemClock as clock } from "../../../../src/base/clock.ts";
import { readReplicaLogin } from "../../../../src/commands/migration/copy.ts";

const SPEC = { source: { credentialsSecret: { name: "source" } } } as ReplicaSpec;

for (const [before, after] of [["", ""], ["", "\n"], ["\uFEFF", "\r\n"]]) {
  t.test(`the entry ${encodeURI(`${before}TEXT${after}`)}`, async (t) => {
    const files = { username: `${before}reader${after}`, password: `${before} größe${after}` };
    const data = Object.fromEntries(
      Object.entries(files).map(([key, text]) => [key, Buffer.from(text).toString("base64")]),
    );
    const client = { of: () => ({ get: () => Promise.resolve({ data }) }) };
    const agent = new SourceCredentials({ client, clock, identity: {} } as never);
    const logins = [await agent.account(SPEC), await readReplicaLogin(SPEC, t.testdir(files))];
    for (const { password, user } of logins) {
      t.strictSame([user, password.reveal()], ["reader", " größe"]);
    }
  });
}
