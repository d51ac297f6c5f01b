import t from "tap";
import { applyBinaryLogs } from "../../../../src/backup/archive/apply-logs.ts";
import { systemClock } from "../../../../src/base/clock.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { GtidSet } from "../../../../src/mysql/replication/gtid.ts";

const GTID = "aaaaaaaa-0000-0000-0000-000000000000:1";
const dataDirectory = t.testdir({});

/** Each poll takes a minute. Returns when and how the replay ends. */
async function replay(busyUntil: number, committedAt: number): Promise<string> {
  let minute = 0;
  const clock = {
    ...systemClock,
    monotonic: () => minute * 60_000,
    sleep: async () => void minute++,
  };
  const query = async () => [
    { executed: minute < committedAt ? "" : GTID, isBusy: Number(minute <= busyUntil) },
  ];
  const outcome = await applyBinaryLogs(
    { query } as never,
    { count: 1, skipped: [], target: new GtidSet(GTID) } as never,
    { clock, dataDirectory, log },
    new AbortController().signal,
  ).then(() => "applied", String);
  return `${minute}: ${outcome}`;
}

t.test("a replay waits for a busy applier, and gives up on an idle one", async (t) => {
  t.equal(await replay(600, 602), "602: applied");
  t.match(await replay(600, Infinity), /^611: .* has stalled/);
});
