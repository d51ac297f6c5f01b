// The limit on the load, the retries, and who is blamed or counts as equal.

import t from "tap";
import { Comparison } from "../../../src/verify/comparison.ts";
import { splitByMajority } from "../../../src/verify/majority.ts";
import { Obstacle, Server, type ServerAccess } from "../../../src/verify/server.ts";
import { surroundings } from "./builders.ts";

function start(members: number, loadPercent = 100) {
  const options = { ...surroundings(), loadPercent, patienceMs: 10_000 };
  const servers = Array.from(
    { length: members },
    (_, at) => new Server(String(at), {} as ServerAccess, options.clock),
  );
  return { ...options, servers, comparison: new Comparison(servers, options) };
}

t.test("queries take the requested share of the time", async (t) => {
  for (const [loadPercent, total] of [[100, 1_000], [20, 5_000], [1, 100_000]]) {
    const { clock, comparison } = start(3, loadPercent);
    for (let count = 0; count < 1_000; count++) await comparison.paced(async () => clock.time++);
    t.equal(clock.time, total);
  }
});

t.test("a step is retried until the patience ends", async (t) => {
  const { clock, comparison } = start(3);
  const until = (time: number) => () =>
    clock.time < time ? Promise.reject(new Obstacle("lags")) : Promise.resolve("done");
  t.equal(await comparison.persist(until(9_000)), "done");
  await t.rejects(comparison.persist(until(60_000)), /lags/);
  await t.rejects(comparison.persist(() => Promise.reject(new TypeError("a bug"))), TypeError);
});

t.test("the minority is blamed, unless the missing members could outvote the rest", async (t) => {
  // One letter for each member's data, the primary first. A dash is an unavailable member.
  const rows: [data: string, different: string, equal: string][] = [
    ["aaa", "", "012"],
    ["aab", "2", "01"],
    ["baa", "0", "12"],
    ["abc", "12", "0"],
    ["ab", "1", "0"],
    ["abba", "12", "03"],
    ["aa-", "", "01"],
    ["ab-", "", ""],
    ["aaab-", "3", "012"],
    ["aab--", "", ""],
  ];
  for (const [data, different, equal] of rows) {
    const { comparison, findings, servers } = start(data.length);
    const dataOf = (server: Server): string => data[servers.indexOf(server)] ?? "";
    await comparison.persist(() => {
      const down = comparison.servers.find((server) => dataOf(server) === "-");
      return down ? Promise.reject(new Obstacle(`${down.name} is down`, down)) : Promise.resolve();
    });
    const readings = new Map(comparison.servers.map((server) => [server, dataOf(server)]));
    for (const server of splitByMajority(readings).wrong) {
      comparison.blame(server, readings, { object: "table a.b", part: "rows", detail: "" });
    }
    const { report } = findings;
    t.strictSame(
      [report.different.join(""), comparison.equal.map(({ name }) => name).join("")],
      [different, equal],
      data,
    );
    t.equal(report.undecided.length > 0, data.includes("-"));
  }
});
