import t from "tap";
import { ConnectionReserve } from "../../../../../src/agent/tasks/variables/connection-reserve.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import { FakeClock } from "../../../base/fake-clock.ts";

t.test("a pause opens no reserve, and closes an open one only when usage falls", async (t) => {
  const server = { total: 45, perAccount: 0, connected: 45, refused: 0 };
  const query = async (sql: string, values: number[]) => {
    if (sql.startsWith("SET")) server.total = values[3]!;
    return [server];
  };
  const reserve = new ConnectionReserve(
    {
      clock: new FakeClock(),
      log,
      runDirectory: t.testdir(),
      local: { anySession: { query } },
    } as never,
  );
  for (
    const [mayOpen, connected, total] of [
      [false, 45, 45],
      [true, 45, 245],
      [false, 60, 245],
      [false, 5, 45],
    ] as const
  ) {
    server.connected = connected;
    await reserve.adjust(mayOpen);
    t.equal(server.total, total);
  }
});
