import t from "tap";
import { ClosedClients } from "../../../../src/agent/act/closed-clients.ts";

t.test("connections that share a warning keep their own causes", async (t) => {
  let now = 0;
  const closed = new ClosedClients({ monotonic: () => now } as never);
  closed.add({ id: 1, user: "app" }, "join");
  now = 9_000;
  closed.add({ id: 2, user: "app" }, "election");
  closed.add({ id: 3, user: "root" }, "election");
  t.strictSame(closed.findings.map(({ message }) => message.split(". ")[0]), [
    'the agent closed connection 1 (user "app"), whose locks blocked replication while another ' +
    'member was joining, and then connection 2 (user "app"), connection 3 (user "root"), whose ' +
    "locks kept this new primary from accepting writes",
  ]);
  now = 10_000;
  closed.add({ id: 4, user: "app" }, "switchover");
  t.match(closed.findings, [{
    message: /^the agent closed connection 4 [^,]*, so that a switchover/,
  }]);
});
