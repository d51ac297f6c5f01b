import t from "tap";
import {
  buildHeldLeaseSpec,
  buildReleasedLeaseSpec,
  canAcquireLease,
  type ObservedLease,
  trackLeaseSpecChange,
} from "../../../src/runtime/lease.ts";

const record = {
  holderIdentity: "other",
  leaseDurationSeconds: 15,
  acquireTime: "t0",
  renewTime: "t1",
  leaseTransitions: 3,
};
const lease = (spec: object, resourceVersion = "1") => ({
  apiVersion: "coordination.k8s.io/v1",
  kind: "Lease",
  metadata: { name: "l", namespace: "db", resourceVersion },
  spec,
});
const view = (more: object): ObservedLease => ({
  lease: lease({ ...record, ...more }),
  unchangedSince: 1000,
});

const rows: { name: string; view: ObservedLease; now: number; want: boolean }[] = [
  {
    name: "accepts a Lease that we hold",
    view: view({ holderIdentity: "me" }),
    now: 1000,
    want: true,
  },
  {
    name: "accepts a released Lease at once",
    view: view({ holderIdentity: "" }),
    now: 1000,
    want: true,
  },
  {
    name: "accepts a Lease that was never held",
    view: { lease: lease({}), unchangedSince: 1000 },
    now: 1000,
    want: true,
  },
  { name: "refuses a held Lease that was just observed", view: view({}), now: 1000, want: false },
  {
    name: "refuses a Lease that has been unchanged for less than its duration",
    view: view({}),
    now: 15_999,
    want: false,
  },
  {
    name: "accepts a Lease that has been unchanged for its duration",
    view: view({}),
    now: 16_000,
    want: true,
  },
  {
    name: "uses the holder's duration, not ours",
    view: view({ leaseDurationSeconds: 60 }),
    now: 60_999,
    want: false,
  },
  {
    name: "ignores the holder's clock",
    view: view({ renewTime: "1999-01-01T00:00:00.000000Z" }),
    now: 2000,
    want: false,
  },
];

for (const row of rows) {
  // Guarantee: lease-clock
  t.test(`canAcquireLease() ${row.name}`, async (t) =>
    t.equal(canAcquireLease(row.view, "me", row.now), row.want));
}

t.test("trackLeaseSpecChange() measures from the last change of the spec", async (t) => {
  const first = trackLeaseSpecChange(undefined, lease(record), 100);
  t.equal(first.unchangedSince, 100);
  const same = trackLeaseSpecChange(first, lease({ ...record }, "2"), 900);
  t.equal(same.unchangedSince, 100, "a label is no sign of life");
  t.equal(same.lease.metadata.resourceVersion, "2", "but the next write needs the version");
  for (
    const change of [
      { renewTime: "t2" },
      { holderIdentity: "third" },
      { leaseTransitions: 4 },
      { leaseDurationSeconds: 1 },
      { preferredHolder: "fourth" },
    ]
  ) {
    const { unchangedSince } = trackLeaseSpecChange(first, lease({ ...record, ...change }), 900);
    t.equal(unchangedSince, 900, JSON.stringify(change));
  }
});

const how = { identity: "me", time: "t9", durationMs: 15_000 };

t.test("buildHeldLeaseSpec() acquires and renews", async (t) => {
  t.same(buildHeldLeaseSpec(record, how), {
    holderIdentity: "me",
    leaseDurationSeconds: 15,
    acquireTime: "t9",
    renewTime: "t9",
    leaseTransitions: 4,
  });
  t.same(buildHeldLeaseSpec({ ...record, holderIdentity: "me" }, how), {
    ...record,
    holderIdentity: "me",
    renewTime: "t9",
  });
  t.equal(buildHeldLeaseSpec({}, how).leaseTransitions, 0, "the first holder is no transition");
  t.equal(buildHeldLeaseSpec({ holderIdentity: "me" }, how).leaseTransitions, 0);
});

t.test("buildHeldLeaseSpec() and buildReleasedLeaseSpec() keep fields they do not know", async (t) => {
  const strange = { ...record, strategy: "OldestEmulationVersion" };
  t.match(buildHeldLeaseSpec(strange, how), { strategy: "OldestEmulationVersion" });
  t.match(buildReleasedLeaseSpec(strange, "t9"), {
    strategy: "OldestEmulationVersion",
    holderIdentity: "",
    leaseDurationSeconds: 1,
    leaseTransitions: 3,
  });
});
