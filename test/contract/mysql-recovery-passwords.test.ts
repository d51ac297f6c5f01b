// Each join gives the group's recovery accounts new passwords. A member that was down has missed
// them: START GROUP_REPLICATION would fail after a minute, and only MySQL Shell can repair that.
// The agent detects this in advance.

import t from "tap";
import type { ClusterResourceClient } from "../../src/agent/observe/cluster.ts";
import { decide } from "../../src/agent/decide/decide.ts";
import { NO_FAILURES } from "../../src/agent/decide/facts.ts";
import { LocalServerObserver } from "../../src/agent/observe/local.ts";
import { ObservationCollector } from "../../src/agent/observe/observer.ts";
import { PeerObserver } from "../../src/agent/observe/peers.ts";
import type { Identity } from "../../src/agent/settings.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { openSession as open } from "../../src/mysql/session.ts";
import * as a from "../unit/agent/builders.ts";
import { caughtUp } from "./caught-up.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

const login = () => Promise.resolve({ user: "root", password: new Secret("rootpw") });

/** What the agent of the second member decides now, and by what relation of its data to the group's. */
async function decided(stage: Stage) {
  const { host, port } = stage.server(4102);
  const server = { host, port };
  const endpointOf = (ordinal: number) => ({ host, port: port - 1 + ordinal });
  const identity: Identity = {
    ...a.identity(1),
    clusterName: "c1",
    local: server,
    endpointOf,
  };
  const base = { identity, multiPrimary: false, open, login, clock, log };
  const local = new LocalServerObserver({
    ...{ ...base, server, checkExpulsion: (member) => member },
    ping: () => Promise.reject(new Error("not asked")),
    isRunning: () => Promise.resolve(true),
  });
  const peers = new PeerObserver(base);
  const { bootstrap, ...rest } = a.cluster();
  const facts = { ...rest, bootstrap: { at: bootstrap.at } };
  const cluster = { facts } as unknown as ClusterResourceClient;
  const observer = new ObservationCollector({
    ...base,
    local,
    peers,
    cluster,
    disk: { poll: () => undefined },
    readRestored: () => Promise.resolve(undefined),
  });
  const signal = new AbortController().signal;
  const seen = await observer.allFacts(await local.observe(signal), NO_FAILURES, {
    fresh: true,
    signal,
  });
  local.close();
  peers.close();
  return { action: decide({ ...seen, now: clock.monotonic() }), relation: seen.relation };
}

await t.test("the agent of a member that was down", async (t) => {
  const stage = await openStage(t, 12_910);
  await stage.formCluster([4101, 4102]);
  for (const port of [4101, 4102]) await stage.manualStart(port);
  await caughtUp(stage, 4102);

  await t.test("starts Group Replication if no member joined meanwhile", async (t) => {
    await stage.server(4102).restart();
    const { action, relation } = await decided(stage);
    t.match(relation, { accountsCurrent: true });
    t.match(action, { type: "start-group-replication" });
  });

  await t.test("rejoins through MySQL Shell if another member joined meanwhile", async (t) => {
    await stage.server(4102).stop();
    await stage.start(4103);
    const join = ["add-instance", "127.0.0.1:4103", "--recoveryMethod=incremental"];
    await stage.shell(4101, "cluster", ...join);
    await stage.server(4102).restart();
    const { action, relation } = await decided(stage);
    t.match(relation, { accountsCurrent: false, errant: "" });
    t.match(action, { type: "rejoin-instance" }, "a START would be refused for a minute");
  });
});
