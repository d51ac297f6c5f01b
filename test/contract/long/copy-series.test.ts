// Copies a plain MySQL 8.4 under write load: to 8.4 by both methods, and to the next series by dump.

import t from "tap";
import { assertFollowsExactly, runSql, SOURCE_DATA, underLoad } from "../copy-source.ts";
import { CopyPod, requestFor } from "../copy-stage.ts";
import { installServer } from "../other-series.ts";

t.setTimeout(1_200_000);
const program = await installServer("8.4.2");

const plain = await CopyPod.start(t, { port: 14_880, program });
// A plain server has the X plugin, which a member lacks.
const xPlugin = [
  "--mysqlx=ON",
  "--mysqlx-bind-address=127.0.0.1",
  "--mysqlx-port=14882",
  `--mysqlx-socket=${plain.root}/x.sock`,
];
(await plain.serve("data.replaying", ["--log-bin=binlog", "--init-connect=", ...xPlugin])).close();
const source = plain.access;
await runSql(source, ...SOURCE_DATA);

const CASES = [
  { name: "8.4 without BACKUP_ADMIN", pod: { program }, grant: "USAGE", method: "Dump" },
  { name: "8.4", pod: { program }, grant: "BACKUP_ADMIN", method: "Clone" },
  { name: "the next series", pod: {}, grant: "BACKUP_ADMIN", method: "Dump" },
];

for (const { grant, method, name, pod: options } of CASES) {
  t.test(
    `a copy from 8.4 to ${name} uses the method ${method}`,
    { timeout: 300_000 },
    async (t) => {
      await runSql(source, `GRANT ${grant} ON *.* TO mover`);
      const pod = await CopyPod.start(t, { port: 14_881, ...options });
      await underLoad(source, () => pod.copy(requestFor(source.server)));
      t.equal(pod.report?.method, method);
      // This build of 8.4 has another default character set than the next series.
      const warnings = pod.report?.warnings.filter((text) =>
        !/(character_set|collation)_server/.test(text)
      );
      t.match(warnings, { length: 1, 0: /run as an administrator.*`zeroth`/ });
      await assertFollowsExactly(t, await pod.takeOver(t), source);
    },
  );
}
