// The decisions of a Cluster that a backup tool has created again.

import type { Facts } from "../../../../src/agent/decide/facts.ts";
import * as a from "../builders.ts";
import { alone, testDecisions, unborn, wait } from "./case-builders.ts";

const cluster = { ...a.UNBORN, earlierGroup: a.GROUP };
const waiving = { ...a.UNBORN, inheritedWaivers: ["mysql.oracle.com/approve-plan"] };
const recreated = (changes: Partial<Facts>): Facts => unborn({ cluster, ...changes });
const withData = (ordinal: number) => a.peer(ordinal, { member: a.outside(ordinal) });

testDecisions([
  {
    name: "creates no group while a peer with a new claim is silent",
    facts: recreated({ peers: [a.silent(1), a.silent(2)] }),
    expect: { ...wait("WaitingForPeers"), message: "main-1, main-2" },
  },
  {
    name: "adopts no group while a peer may have a newer one",
    facts: recreated({ local: a.up(a.outside(0)), peers: [withData(1), a.silent(2)] }),
    expect: { ...wait("WaitingForPeers"), message: "may be on main-2" },
  },
  {
    name: "adopts the peers' group on an empty volume",
    facts: recreated({ peers: [withData(1), withData(2)] }),
    expect: { type: "record-bootstrap", groupName: a.GROUP },
  },
  { name: "creates no empty group", facts: recreated({}), expect: wait("DataLost") },
  {
    name: "creates no group on the data of spec.initFrom, which lacks all later writes",
    facts: recreated({
      local: a.up(a.outside(0), { ...a.EMPTY, executed: a.DATA }),
      restored: a.DATA,
    }),
    expect: { ...wait("ForeignData"), message: "remove the Cluster's annotation" },
  },
  {
    name: "adopts no group while an earlier approval is left",
    facts: unborn({ cluster: waiving, peers: [withData(1), withData(2)] }),
    expect: { ...wait("WaitingForPeers"), message: "approve-plan" },
  },
  {
    name: "adopts no running group while an earlier approval is left",
    facts: unborn({ cluster: waiving, local: a.up(alone(0)) }),
    expect: { ...wait("WaitingForPeers"), message: "approve-plan" },
  },
]);
