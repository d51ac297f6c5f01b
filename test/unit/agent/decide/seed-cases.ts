// The decision table: what the seed does about MySQL Shell's checks before a reboot.

import type { Facts } from "../../../../src/agent/decide/facts.ts";
import * as a from "../builders.ts";
import { approved, compared, failed, outage, type Row, wait } from "./case-builders.ts";
import { EQUAL, FORCED, LEAVE, peers, UNFORCED, withoutMain2 } from "./outage-cases.ts";

const APPLY = { type: "apply-received" } as const;
const withBacklog = (facts: Facts): Facts => ({
  ...facts,
  outage: facts.outage && { ...facts.outage, unapplied: `${a.GROUP}:9-10` },
});
const behindPurge = (ordinal: number) => ({
  outage: { ...compared(EQUAL), lackPurged: [a.addressOfOrdinal(ordinal)] },
});
const MISNUMBERED = a.data({ conflict: "it applied a transaction twice", isMisnumbered: true });
const keepsFailing = { ...failed({ "reboot-cluster": 3 }, a.NOW + 1), streak: 3 };

export const SEED: readonly Row[] = [
  {
    name: "restarting the group keeps failing: the message has a remedy",
    facts: outage(0, EQUAL, { history: keepsFailing }),
    expect: { ...wait("ActionFailed"), message: "To recover by hand, set spec.paused" },
  },
  {
    name: "the seed is misnumbered: it does not reboot the group",
    facts: outage(0, EQUAL, { local: a.up(a.outside(0), MISNUMBERED) }),
    expect: { ...wait("Diverged"), message: "its peers may have writes that it lacks" },
  },
  {
    name: "the seed of an approved plan is misnumbered: it does not reboot the group",
    facts: approved({ ...withoutMain2(1), local: a.up(a.outside(1), MISNUMBERED) }),
    expect: wait("Diverged"),
  },
  {
    name: "the seed has a backlog: it applies that first",
    facts: withBacklog(outage(0, EQUAL)),
    expect: APPLY,
  },
  {
    name: "another member has a backlog: it waits for the seed",
    facts: withBacklog(outage(1, EQUAL)),
    expect: wait("CompleteOutage"),
  },
  {
    name: "the seed has a backlog and is in ERROR: it leaves first",
    facts: withBacklog(outage(0, EQUAL, { local: a.up(a.outside(0, "ERROR")) })),
    expect: LEAVE,
  },
  {
    name: "the seed of a plan has a backlog: nothing is applied before the approval",
    facts: withBacklog(withoutMain2(1)),
    expect: wait("CompleteOutage"),
  },
  {
    name: "the seed of an approved plan has a backlog",
    facts: withBacklog(approved(withoutMain2(1))),
    expect: APPLY,
  },
  {
    name: "applying the backlog keeps failing: the message has a remedy",
    facts: withBacklog(outage(0, EQUAL, { history: keepsFailing })),
    expect: { ...wait("ActionFailed"), message: "find a lock with SHOW PROCESSLIST" },
  },
  {
    name: "a member lacks what the seed has purged: forced",
    facts: outage(0, EQUAL, behindPurge(2)),
    expect: FORCED,
  },
  {
    name: "a server that is no member lacks what the seed has purged: not forced",
    facts: outage(0, EQUAL, {
      ...behindPurge(2),
      local: a.up(a.outside(0), a.data({ metadata: a.metadata(0, 1) })),
    }),
    expect: UNFORCED,
  },
  {
    name: "an interrupted clone has emptied a member: forced",
    facts: outage(0, { 0: 10, 1: 10 }, { peers: peers([1], [2, { data: a.EMPTY }]) }),
    expect: FORCED,
  },
  {
    name: "the seed has no applier channel: forced",
    facts: outage(0, EQUAL, { local: a.up(a.outside(0), a.data({ hasApplier: false })) }),
    expect: FORCED,
  },
];
