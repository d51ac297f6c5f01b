// The ports on which the tests' API servers listen.

import { createServer } from "node:net";
import t from "tap";
import { freePort } from "../../fixtures/apiserver/programs.ts";

t.test("a port is given out once, even before its program listens", async (t) => {
  const ports = await Promise.all(Array.from({ length: 20 }, freePort));
  t.equal(new Set(ports).size, 20);
  t.ok(Math.max(...ports) < 32_768, "the kernel gives none of them to another socket");
  const server = createServer();
  await t.resolves(
    new Promise((resolve, reject) =>
      server.once("error", reject).listen(ports[0], "127.0.0.1", () => server.close(resolve))
    ),
  );
});
