// When the primary's agent warns about members on different processor architectures.

import t from "tap";
import type { OpenSession } from "../../../../../src/agent/context.ts";
import { ArchitectureObserver } from "../../../../../src/agent/tasks/settings/architectures.ts";
import { Secret } from "../../../../../src/base/secret.ts";
import type { Session } from "../../../../../src/mysql/session.ts";
import { FakeClock, settle } from "../../../base/fake-clock.ts";
import * as a from "../../builders.ts";
import { pollTask } from "../../poll-task.ts";

t.test("the members' architectures are compared once for each view", async (t) => {
  const clock = new FakeClock();
  const onArm = new Set<string>();
  let closed = 0;
  const open: OpenSession = async ({ server }) => ({
    query: async () => [{ machine: onArm.has(server.host) ? "aarch64" : "x86_64" }],
    [Symbol.dispose]: () => closed++,
  } as unknown as Session);
  const login = async () => ({ user: "agent", password: new Secret("password") });
  const task = new ArchitectureObserver({ clock, identity: a.identity(0), login, open });
  const findingsIn = async (viewId: string, actsForGroup = true) => {
    pollTask(task, { actsForGroup, local: a.up(a.member(0, { viewId })) }, clock);
    await settle();
    await clock.advance(1_000);
    return task.findings;
  };
  t.strictSame(await findingsIn("1:1"), []);
  onArm.add(a.hostOf(1));
  t.strictSame([await findingsIn("1:1"), closed], [[], 3]);
  t.match(await findingsIn("1:2"), [{
    reason: "MixedArchitectures",
    message: /\(main-0, main-2 on x86_64; main-1 on aarch64\).*spec\.nodeSelector/,
  }]);
  t.strictSame(await findingsIn("1:2", false), [], "only the primary reports");
});
