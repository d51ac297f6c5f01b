// Closing a session must reject its running statement: mysql2 never settles it, and its timeout may
// be a day.

import t from "tap";
import { parseVersion } from "../../src/api/cluster/version.ts";
import { type Clock, systemClock } from "../../src/base/clock.ts";
import { readGtidsAndMetadata, readMemberFacts } from "../../src/mysql/queries.ts";
import { openSession } from "../../src/mysql/session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { login, openTestSession } from "./mysql-session.ts";

t.setTimeout(800_000);
const DAY_MS = 24 * 60 * 60_000;

await t.test("closing a session rejects its running statement and leaves no timer", async (t) => {
  const stage = await openStage(t, 13_120);
  await stage.start(4101);
  let timers = 0;
  const clock: Clock = {
    ...systemClock,
    setTimer(ms, run) {
      timers++;
      const cancel = systemClock.setTimer(ms, run);
      return () => {
        timers--;
        cancel();
      };
    },
  };
  const session = await openTestSession(stage.server(4101), clock);
  const asleep = session.query("SELECT SLEEP(86400)", [], DAY_MS);
  const ended = t.rejects(asleep, { message: /the connection is closed/ });
  await stage.eventuallySome(
    4101,
    "information_schema.processlist WHERE info LIKE 'SELECT SLEEP%'",
  );
  t.equal(timers, 1, "the statement's timeout");
  session.close();
  await ended;
  t.equal(timers, 0);
  await t.rejects(session.query("SELECT 1"), { message: /the connection is closed/ });
});

await t.test("the update number is read from the servers that have one", async (t) => {
  const stage = await openStage(t, 13_120);
  await stage.start(4101);
  const session = await openTestSession(stage.server(4101), systemClock);
  t.teardown(() => session.close());
  const [{ Value: full } = {}] = await session.query("SHOW VARIABLES LIKE 'version_with_update'");
  const { serverUpdate } = await readGtidsAndMetadata(session);
  t.equal(serverUpdate, full === undefined ? undefined : parseVersion(String(full))?.update ?? NaN);
  const { version } = await readMemberFacts(session);
  t.match(version, /^\d+\.\d+\.\d+(-|$)/, "@@version has three numbers");
});

await t.test("a binary session sends its bytes unchanged after SET NAMES", async (t) => {
  const stage = await openStage(t, 13_120);
  await stage.start(4101);
  const { host, port } = stage.server(4101);
  const limits = { connectTimeoutMs: 5_000, queryTimeoutMs: 5_000, clock: systemClock };
  const session = await openSession({ server: { host, port }, login, ...limits, isBinary: true });
  t.teardown(() => session.close());
  const run = async (sql: string) =>
    (await Array.fromAsync(session.stream(sql))).flatMap(({ rows }) => rows).flat().map(String);
  for (const charset of ["utf8mb4", "latin1", "gbk", "binary"]) {
    await run(`SET NAMES ${charset}`);
    t.strictSame(await run("SELECT HEX(_binary'\xe9\x80\xff\xfe')"), ["E980FFFE"], charset);
  }
  await run("DO CAST('SET NAMES' AS SIGNED)");
  t.match(await run("SHOW WARNINGS"), ["Warning", "1292"], "no query of the driver comes between");
});
