import t from "tap";
import { DnsChecker } from "../../../../../src/agent/tasks/network/dns-check.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import * as a from "../../builders.ts";

t.test("four failed queries in a row give a warning, and one answer ends it", async (t) => {
  const answers = [..."xxx.xxxxx."];
  const task = new DnsChecker({
    log,
    identity: { ...a.identity(0), primaryService: { host: "main-primary.db", port: 3306 } },
    queryDns: () =>
      answers.shift() === "." ? Promise.resolve("10.0.0.1") : Promise.reject(new Error("ETIMEOUT")),
  });
  let warned = "";
  while (answers.length > 0) {
    await task.run();
    warned += task.findings.length;
    for (const { message } of task.findings) t.match(message, /main-primary.db \(ETIMEOUT\)/);
  }
  t.equal(warned, "0000000110");
});
