import { readdirSync, readFileSync } from "node:fs";
import t from "tap";
import { PreviousLogPurger } from "../../../../../src/agent/tasks/limits/previous-logs.ts";

const nameOf = (at: number): string => `binlog.00000${at + 1}`;

t.test("the previous data keeps its newest logs, up to a quarter of the volume", async (t) => {
  const rows = [
    ["logs within the share", [100, 100, 50], undefined, [0, 1, 2]],
    ["logs that were kept for an application", [100, 100, 100, 100, 20], undefined, [2, 3, 4]],
    ["an interrupted purge", [undefined, undefined, 100, 20], undefined, [2, 3]],
    ["a large last log", [100, 300], undefined, [1]],
    ["the user's own retention", [200, 200], "binlog_expire_logs_seconds", [0, 1]],
  ] as const;
  for (const [title, sizes, setting, expected] of rows) {
    await t.test(title, async (t) => {
      const files = {
        ...Object.fromEntries(
          sizes.flatMap((size, at) => size ? [[nameOf(at), "x".repeat(size)]] : []),
        ),
        "binlog.index": sizes.map((_, at) => `./${nameOf(at)}\n`).join(""),
      };
      const volumeDirectory = t.testdir({ "data": files, "data.before-1": { ...files } });
      await new PreviousLogPurger({
        local: { withSession: async () => setting as never },
        resources: { current: { volumeBytes: 1000 } as never },
        volume: { space: async () => ({ total: 2000, free: 0 }) },
        volumeDirectory,
        readMyCnf: async () => "",
      }).run();
      const previous = `${volumeDirectory}/data.before-1`;
      const names = expected.map(nameOf);
      t.strictSame(readdirSync(previous), [...names, "binlog.index"]);
      t.equal(readFileSync(`${previous}/binlog.index`, "utf8"), `./${names.join("\n./")}\n`);
      t.strictSame(readdirSync(`${volumeDirectory}/data`), Object.keys(files));
    });
  }
});
