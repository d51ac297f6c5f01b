// Compares a standby with a plain MySQL 8.4, whose series is older, as the manual's account.

import t from "tap";
import { EVERY_KIND } from "../../../fixtures/mysqld/every-kind.ts";
import { Secret } from "../../../src/base/secret.ts";
import { runSql } from "../copy-source.ts";
import { CopyPod } from "../copy-stage.ts";
import { openStage } from "../mysqlsh-stage.ts";
import { installServer } from "../other-series.ts";
import { CHANGE_CASES, CREATE_CASES, expectedLines } from "../verify-cases.ts";
import { accessTo, follow, linesOf, verify } from "../verify-stage.ts";

t.setTimeout(1_200_000);
const program = await installServer("8.4.2");

await t.test("an older source is equal until it is changed", { timeout: 1_200_000 }, async (t) => {
  const plain = await CopyPod.start(t, { port: 14_887, program });
  (await plain.serve("data.replaying", ["--log-bin=binlog", "--init-connect="])).close();
  const origin = plain.access;
  const stage = await openStage(t, 13_930);
  await stage.formCluster([4101]);
  const standby = stage.server(4101);
  await runSql(
    origin,
    ...EVERY_KIND,
    ...CREATE_CASES,
    "CREATE USER mover IDENTIFIED BY 'x'",
    "GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT, SHOW VIEW, TRIGGER, EVENT, LOCK TABLES ON *.* TO mover",
  );
  const login = { user: "mover", password: new Secret("x") };
  await follow(standby, origin.server, login);
  const source = { ...accessTo(origin.server, login), isPeer: false, isDelayed: false };
  const options = { source, patienceMs: 280_000 };

  const before = await verify([standby], options);
  t.strictSame([linesOf(before), before.undecided, before.equal], [[], [], ["m-0", "source"]]);
  await runSql(origin, "SET sql_log_bin = 0, sql_mode = 'ALLOW_INVALID_DATES'", ...CHANGE_CASES);
  const after = await verify([standby], options);
  t.strictSame([linesOf(after), after.undecided], [expectedLines("source"), []]);
});
