// The Pod spec hash must not change between releases: a change would restart every member.

import t from "tap";
import { type Cluster, parseClusterSpec } from "../../../../../src/api/cluster/cluster.ts";
import { podSpecHash } from "../../../../../src/controllers/cluster/render/pod-spec-hash.ts";
import { EVERYTHING } from "../builders.ts";

type Spec = Cluster["spec"] & object;

function parsed(spec: Spec) {
  const result = parseClusterSpec(spec);
  if (!result.ok) throw new Error("not valid");
  return result.spec;
}

t.test("podSpecHash() returns the same hash in every release", async (t) => {
  t.equal(podSpecHash(parsed({})), "d17e3a3ea8e22d3d");
  t.equal(podSpecHash(parsed({ terminationGracePeriodSeconds: 120 })), "d17e3a3ea8e22d3d");
  t.equal(podSpecHash(parsed(EVERYTHING)), "bbd336f7a6211d2d");
  const amounts = (cpu: string | number): Spec => ({
    resources: { server: { requests: { cpu } } },
  });
  t.equal(podSpecHash(parsed(amounts(2))), podSpecHash(parsed(amounts("2"))));
  t.equal(
    podSpecHash(parsed({ mysqld: {}, resources: {}, podMetadata: {}, sidecars: [], server: {} })),
    podSpecHash(parsed({})),
  );
});

t.test("preferSameArchitecture changes the hash only if it is false", async (t) => {
  t.equal(podSpecHash(parsed({ preferSameArchitecture: true })), podSpecHash(parsed({})));
  t.not(podSpecHash(parsed({ preferSameArchitecture: false })), podSpecHash(parsed({})));
});
