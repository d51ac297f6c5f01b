// Which servers get which kind of garbage collection before Group Replication starts.

import t from "tap";
import { alignGarbageCollection } from "../../../../src/agent/act/garbage-collection.ts";
import type { AgentAction } from "../../../../src/agent/decide/actions.ts";
import { clusterSpecSchema } from "../../../../src/api/cluster/spec.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import type { Session } from "../../../../src/mysql/session.ts";
import * as a from "../builders.ts";

type Row = {
  readonly type: AgentAction["type"];
  /** The values of the local server and two peers. "8.0" lacks the variable; "down" fails. */
  readonly before: string;
  readonly after: string;
  readonly spec?: object;
  readonly multiPrimary?: boolean;
  readonly state?: string;
};

const EVENTUAL = { consistency: "EVENTUAL" };
const field = (preemptiveGarbageCollection: boolean) => ({ preemptiveGarbageCollection });

const rows: Record<string, Row> = {
  "a new group": { type: "create-cluster", before: "OFF OFF OFF", after: "ON OFF OFF" },
  "a new group on 8.0": { type: "create-cluster", before: "8.0 8.0 8.0", after: "8.0 8.0 8.0" },
  "a new multi-primary group": {
    type: "create-cluster",
    multiPrimary: true,
    before: "OFF",
    after: "OFF",
  },
  "a new group with EVENTUAL": {
    type: "create-cluster",
    spec: EVENTUAL,
    before: "OFF",
    after: "OFF",
  },
  "a new group that opts out": {
    type: "create-cluster",
    spec: field(false),
    before: "OFF",
    after: "OFF",
  },
  "a new member": { type: "add-instance", before: "OFF ON ON", after: "ON ON ON" },
  "a member upgraded from 8.0": {
    type: "rejoin-instance",
    before: "ON 8.0 8.0",
    after: "OFF 8.0 8.0",
  },
  "a restart ignores the spec": {
    type: "start-group-replication",
    spec: field(true),
    before: "OFF OFF OFF",
    after: "OFF OFF OFF",
  },
  "an expelled member": {
    type: "rejoin-instance",
    state: "ERROR",
    before: "OFF ON ON",
    after: "ON ON ON",
  },
  "a group that does not answer": {
    type: "add-instance",
    before: "OFF down down",
    after: "OFF down down",
  },
  "a reboot of an existing group": {
    type: "reboot-cluster",
    before: "OFF OFF OFF",
    after: "OFF OFF OFF",
  },
  "a reboot follows the seed": { type: "reboot-cluster", before: "ON OFF ON", after: "ON ON ON" },
  "a reboot that opts in": {
    type: "reboot-cluster",
    spec: field(true),
    before: "OFF down OFF",
    after: "ON down ON",
  },
  "a reboot with EVENTUAL": {
    type: "reboot-cluster",
    spec: EVENTUAL,
    before: "ON ON ON",
    after: "OFF OFF OFF",
  },
  "another action": { type: "set-label", before: "OFF ON ON", after: "OFF ON ON" },
};

for (
  const [name, { after, before, multiPrimary = false, spec, state, type }] of Object.entries(rows)
) {
  t.test(`alignGarbageCollection(): ${name}`, async (t) => {
    const values = before.split(" ");
    let isRunning = state === "ERROR";
    const sessionOn = (ordinal: number) => ({
      async query(sql: string) {
        if (values[ordinal] === "down") throw new Error("no answer");
        if (sql.startsWith("STOP GROUP_REPLICATION")) isRunning = false;
        const [, value] = /^SET PERSIST \w+ = (\w+)$/.exec(sql) ?? [];
        if (value !== undefined && !isRunning) values[ordinal] = value;
        return [{ preemptive: values[ordinal] === "8.0" ? null : values[ordinal] }];
      },
      close() {},
      [Symbol.dispose]() {},
    } as unknown as Session);
    const dependencies = {
      log,
      local: { withSession: (work: (session: Session) => unknown) => work(sessionOn(0)) },
      ...{
        login: async () => ({}),
        open: async ({ server }: { server: { host: string } }) =>
          sessionOn(server.host === a.hostOf(1) ? 1 : 2),
      },
    } as unknown as Parameters<typeof alignGarbageCollection>[2];
    const { groupReplication } = clusterSpecSchema.parse({ groupReplication: spec });
    const facts = a.facts(0, {
      self: { ...a.facts(0).self, multiPrimary },
      local: a.up(a.outside(0, state)),
      cluster: a.cluster({ groupReplication }),
    });
    await alignGarbageCollection({ type } as AgentAction, facts, dependencies);
    t.equal(values.join(" "), after);
  });
}
