import t from "tap";
import type { InstanceStatus } from "../../../../../src/api/cluster/cluster.ts";
import {
  deriveMemberStateHistory,
  MAX_HISTORY_ENTRIES,
} from "../../../../../src/controllers/cluster/status/history.ts";
import { NOW } from "../builders.ts";

const AT = "2026-01-02T03:04:05Z";
const one = (
  state: InstanceStatus["state"],
  more: Partial<InstanceStatus> = {},
): InstanceStatus => ({
  name: "main-0",
  ordinal: 0,
  state,
  ...more,
});

t.test("deriveMemberStateHistory() records only changes of state and role", (t) => {
  const before = { instances: [one("Online", { role: "primary" })] };
  t.same(
    deriveMemberStateHistory(before, [one("Online", { role: "primary", message: "new" })], NOW),
    [],
  );
  t.match(deriveMemberStateHistory(before, [one("Online", { role: "secondary" })], NOW), [
    { at: AT, name: "main-0", from: "Online primary", to: "Online secondary" },
  ]);
  t.match(deriveMemberStateHistory(before, [one("Down", { message: "killed" })], NOW), [
    { from: "Online primary", to: "Down", message: "killed" },
  ]);
  t.match(deriveMemberStateHistory(undefined, [one("Starting")], NOW), [{ to: "Starting" }]);
  t.end();
});

t.test("deriveMemberStateHistory() keeps the newest entries, oldest first", (t) => {
  const history = Array.from({ length: MAX_HISTORY_ENTRIES }, (_, n) => ({
    at: AT,
    name: "main-1",
    to: `${n}`,
  }));
  const kept = deriveMemberStateHistory(
    { history, instances: [one("Down")] },
    [one("Starting")],
    NOW,
  );
  t.equal(kept.length, MAX_HISTORY_ENTRIES);
  t.match([kept[0], kept.at(-1)], [{ to: "1" }, { from: "Down", to: "Starting" }]);
  t.end();
});
