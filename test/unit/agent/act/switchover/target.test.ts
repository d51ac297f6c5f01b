import t from "tap";
import {
  chooseSwitchoverTarget,
  describeMissingTarget,
} from "../../../../../src/agent/act/switchover/target.ts";
import { FakeClock } from "../../../base/fake-clock.ts";
import { anOnlinePod, aPod } from "../../../controllers/cluster/builders.ts";
import * as a from "../../builders.ts";

const clock = new FakeClock();

t.test("a member that is low on space is no target, unless the primary is low too", async (t) => {
  const choose = (...low: number[]) => {
    const get = async ({ name }: { name: string }) => {
      const ordinal = Number(name.split("-")[1]);
      const findings = low.includes(ordinal) ? [{ reason: "VolumeSpaceLow", message: "" }] : [];
      return name === "main"
        ? { status: { primary: "main-0" } }
        : anOnlinePod(ordinal, 3, { findings });
    };
    return chooseSwitchoverTarget(
      { client: { of: () => ({ get }) } as never, clock, identity: a.identity(0) },
      [a.row(1), a.row(2)],
      AbortSignal.abort(),
    );
  };
  t.strictSame((await choose(1)).target, a.row(2));
  t.strictSame((await choose(0, 1, 2)).target, a.row(1));
  const none = await choose(1, 2);
  t.equal(none.target, undefined);
  t.match(describeMissingTarget(none), "the volume of main-1 is low on space");
});

t.test("a lagging member is the target only if all lag", async (t) => {
  for (const [lagging, expected] of [[["main-1"], 2], [["main-1", "main-2"], 1]] as const) {
    const get = async ({ name }: { name: string }) => {
      const findings = lagging.filter((pod) => pod === name).map(() => ({
        reason: "MemberLagging",
        message: "",
      }));
      return name === "main" ? {} : anOnlinePod(Number(name.at(-1)), 3, { findings });
    };
    const reader = { client: { of: () => ({ get }) } as never, clock, identity: a.identity(0) };
    const choice = await chooseSwitchoverTarget(reader, [a.row(1), a.row(2)], AbortSignal.abort());
    t.strictSame(choice.target, a.row(expected));
  }
});

t.test("a member whose Pod is unready is no target", async (t) => {
  const get = async ({ name }: { name: string }) =>
    name === "main-1" ? aPod(1, { report: {} }) : name === "main" ? {} : anOnlinePod(2);
  const reader = { client: { of: () => ({ get }) } as never, clock, identity: a.identity(0) };
  const choose = (...ordinals: number[]) =>
    chooseSwitchoverTarget(reader, ordinals.map((n) => a.row(n)), AbortSignal.abort());
  t.strictSame((await choose(1, 2)).target, a.row(2));
  t.equal(
    describeMissingTarget(await choose(1)),
    "the switchover waits, because the Pod main-1 is not ready",
  );
});
