// What a reboot records in status.recovery.

import t from "tap";
import type { ActionContext } from "../../../../src/agent/act/call.ts";
import { perform } from "../../../../src/agent/act/perform.ts";
import { decide } from "../../../../src/agent/decide/decide.ts";
import { extractClusterFacts } from "../../../../src/agent/observe/cluster.ts";
import { prepareForGroupAction } from "../../../../src/agent/standby/site-preparation.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { systemClock as clock } from "../../../../src/base/clock.ts";
import * as a from "../builders.ts";
import { approved, outage } from "../decide/case-builders.ts";

/** An agent whose MySQL Shell succeeds. */
function agent(ordinal: number) {
  const recovery: Record<string, unknown> = {};
  const tags: string[] = [];
  const session = {
    async query(sql: string, [patch = ""]: string[] = []) {
      if (sql.startsWith("UPDATE")) tags.push(JSON.parse(patch).tags.operator_restarts);
      return [{ site: tags.at(-1) }];
    },
  };
  const options = {
    prepareForGroupAction,
    serverFiles: async () => ({ written: { text: "", own: "" } }),
    identity: a.identity(ordinal),
    log,
    local: { withSession: (use: (one: object) => unknown) => use(session) },
    ...{ clock, login: () => Promise.reject(new Error("no peer answers")) },
    shell: { run: async () => ({ ok: true }) },
    saveErrant: async () => "errant/1",
    cluster: {
      async writeStatus(_: string, change: (cluster: object, now: string) => object) {
        const stored = { metadata: {}, spec: {}, status: { recovery } };
        Object.assign(recovery, change(extractClusterFacts(stored as never, 0), "now"));
        if (recovery.completedAt === null) delete recovery.completedAt;
      },
    },
  };
  const permit = { isStillHeld: () => true, signal: new AbortController().signal };
  return { context: { options, permit } as unknown as ActionContext, recovery, tags };
}

t.test("a reboot records a silent member by name too, and only once for all retries", async (t) => {
  const facts = approved(
    outage(1, { 0: 10, 1: 12 }, { cluster: a.cluster({ stopped: ["main-2"] }) }),
  );
  const { context, recovery, tags } = agent(1);
  await perform(decide(facts), facts, context);
  await perform(decide(facts), facts, context);
  t.strictSame(recovery.restarts, [{
    at: "now",
    serverUuid: a.uuidOf(1),
    gtids: `${a.GROUP}:1-12`,
    without: [a.uuidOf(2), "main-2"],
  }]);
  t.strictSame(tags, [JSON.stringify(recovery.restarts)], "the seed's metadata has a copy");
});

t.test("an approval stays valid after the seed has recorded the reboot", async (t) => {
  const facts = approved(
    outage(1, { 0: 10, 1: 12 }, { cluster: a.cluster({ stopped: ["main-2"] }) }),
  );
  const before = facts.outage!;
  const holdings = before.holdings.with(1, {
    ...before.holdings[1]!,
    gtids: `00000000-0000-0000-7265-626f6f746564:77,${a.GROUP}:1-12`,
  });
  t.equal(decide({ ...facts, outage: { ...before, holdings } }).type, "reboot-cluster");
});
