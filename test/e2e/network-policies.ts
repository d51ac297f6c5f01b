// Enforces NetworkPolicies in the local cluster for the duration of a test.

import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import type { Test } from "tap";
import { enforce, NONE, renderRules } from "../../fixtures/kubernetes/network-policy.ts";
import { readPaths } from "../../fixtures/kubernetes/paths.ts";
import { loadConnection } from "../../src/access/connection.ts";
import { networkPolicies, pods } from "../../src/api/kinds.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { MetricRegistry } from "../../src/base/metrics.ts";
import { connect } from "../../src/kube/client.ts";
import { Stores } from "../../src/runtime/stores.ts";
import { currentPlan } from "./local-cluster.ts";

/** Watches policies and Pods until the test ends. */
export async function enforcePolicies(t: Test): Promise<void> {
  const { root, run } = readPaths();
  const plan = currentPlan();
  const kubeconfig = join(run, "kubeconfig");
  const connection = await loadConnection({ kubeconfig, env: {}, log, clock });
  const client = connect(connection, { userAgent: "network-policies", log, clock });
  const watched = [{ type: networkPolicies }, { type: pods }];
  const metrics = new MetricRegistry();
  const stores = new Stores({ name: "policies", client, watched, log, clock, metrics });
  const stop = new AbortController();
  const follow = async () => {
    for (let enforced = ""; !stop.signal.aborted; await pause(300)) {
      const rules = renderRules(stores.of(networkPolicies).list(), stores.of(pods).list());
      if (rules !== enforced) await enforce(plan, root, rules);
      enforced = rules;
    }
  };
  const following = Promise.all([stores.run(stop.signal), follow()]);
  following.catch(() => {}); // the teardown throws it
  t.teardown(async () => {
    stop.abort();
    await following;
    await client.close();
    await enforce(plan, root, NONE);
  });
}
