// While a store lags behind the operator's writes, their responses are used instead.

import t from "tap";
import { WriteResponseCache } from "../../../../src/controllers/write/recent-writes.ts";
import type { KubeObject } from "../../../../src/kube/object.ts";
import { FakeClock } from "../../base/fake-clock.ts";

const at = (resourceVersion: string, uid = "u"): KubeObject => ({
  apiVersion: "v1",
  kind: "X",
  metadata: { name: "a", uid, resourceVersion },
});

// Guarantee: read-own-writes
t.test("latest() returns the operator's own write while the store has an older version", async (t) => {
  const recent = new WriteResponseCache(new FakeClock());
  const [first, second, third] = [at("8"), at("9"), at("10")];
  t.equal(recent.latest(first), first, "nothing was written");
  recent.note(second);
  t.equal(recent.latest(at("8")), second);
  recent.note(third);
  t.equal(recent.latest(at("8")), third, "also when it lags behind two writes");
  t.equal(recent.latest(at("9")), third);
});

t.test("latest() ignores another client's change that preceded the operator's write", async (t) => {
  const recent = new WriteResponseCache(new FakeClock());
  const ours = at("7");
  recent.note(ours); // based on version 5, while another client wrote 6
  t.equal(recent.latest(at("6")), ours);
  t.equal(recent.latest(at("6")), ours, "and remembers what it wrote");
});

t.test("latest() returns the stored object once the store has caught up, and forgets the write", async (t) => {
  for (const version of ["2", "9"]) {
    const recent = new WriteResponseCache(new FakeClock());
    recent.note(at("2"));
    const stored = at(version);
    t.equal(recent.latest(stored), stored);
    const back = at("1");
    t.equal(recent.latest(back), back);
  }
});

t.test("latest() returns the stored object if versions cannot be compared", async (t) => {
  const recent = new WriteResponseCache(new FakeClock());
  recent.note(at("b"));
  const stored = at("a");
  t.equal(recent.latest(stored), stored);
});

t.test("latest() accepts lower resource versions again after a minute", async (t) => {
  const clock = new FakeClock();
  const recent = new WriteResponseCache(clock);
  recent.note(at("1000"));
  const stored = at("3");
  await clock.advance(59_000);
  t.not(recent.latest(stored), stored);
  await clock.advance(1_000);
  t.equal(recent.latest(stored), stored);
});

t.test("latest() distinguishes objects of the same name by UID", async (t) => {
  const recent = new WriteResponseCache(new FakeClock());
  recent.note(at("2"));
  const another = at("1", "another");
  t.equal(recent.latest(another), another);
});
