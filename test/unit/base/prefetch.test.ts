import t from "tap";
import { prefetch } from "../../../src/base/prefetch.ts";

t.test("results come in order, and the loads in flight stay within the limit", async (t) => {
  const started: number[] = [];
  const seen: string[] = [];
  const load = async (weight: number) => started.push(weight) && weight;
  for await (const one of prefetch([2, 1, 3, 9, 1], load, { limit: 4, weigh: (item) => item })) {
    seen.push(`${one} of ${started}`);
  }
  t.strictSame(seen, ["2 of 2,1", "1 of 2,1,3", "3 of 2,1,3", "9 of 2,1,3,9", "1 of 2,1,3,9,1"]);
});

t.test("a failed load is thrown in order, after earlier results", async (t) => {
  const load = (item: number) =>
    item === 2 ? Promise.reject(new Error("two")) : Promise.resolve(item);
  const results = prefetch([1, 2, 3], load, { limit: 3 });
  t.equal((await results.next()).value, 1);
  await t.rejects(results.next(), { message: "two" });
});
