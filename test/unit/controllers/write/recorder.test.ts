// Which Events are sent, their rate limit and their retries, with a fake clock and API server.

import t from "tap";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { ApiError } from "../../../../src/kube/api-error.ts";
import type { KubeClient } from "../../../../src/kube/client.ts";
import type { Event } from "../../../../src/api/kinds.ts";
import type { KubeObject } from "../../../../src/kube/object.ts";
import { EventRecorder } from "../../../../src/controllers/write/recorder.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";

const MINUTE = 60_000;
const cluster = (name = "main"): KubeObject => ({
  apiVersion: "mysql.oracle.com/v1alpha1",
  kind: "Cluster",
  metadata: { name, namespace: "db", uid: `uid-${name}`, resourceVersion: "7" },
});
const refusal = (code: number, reason: string) =>
  new ApiError("no", code, { status: { code, reason, details: { name: "x" } } });

type Write = { name: string; message: string };

function start(
  t: { teardown(run: () => unknown): void },
  options: { random?: () => number } = {},
) {
  const clock = new FakeClock(options);
  const writes: Write[] = [];
  const created: Event[] = [];
  const state: { failure: (write: Write) => unknown; hang?: Promise<void> } = {
    failure: () => undefined,
  };
  const take = async (write: Write, signal: AbortSignal): Promise<void> => {
    writes.push(write);
    await state.hang;
    signal.throwIfAborted();
    const failure = state.failure(write);
    if (failure !== undefined) throw failure;
  };
  const events = {
    create: async (event: Event, signal: AbortSignal) => {
      await take({ name: event.metadata.name, message: event.message }, signal);
      created.push(event);
      return event;
    },
  };
  const client = { of: () => events } as unknown as KubeClient;
  const recorder = new EventRecorder({ client, component: "op", instance: "op-1", clock, log });
  t.teardown(async () => {
    const flushed = recorder.flush(1);
    await clock.advance(1);
    await flushed;
  });
  const say = async (message = "text", reason = "Something", object = cluster()) => {
    recorder.emit(object, { type: "Normal", reason, message });
    await settle();
  };
  return { clock, writes, created, state, recorder, say };
}

t.test("an Event names its object, its reporter and its times", async (t) => {
  const { created, say } = start(t);
  await say("Group created", "Created");
  t.match(created[0], {
    metadata: { name: /^main\.[0-9a-f]+$/, namespace: "db" },
    involvedObject: { kind: "Cluster", namespace: "db", name: "main", uid: "uid-main" },
    ...{ type: "Normal", reason: "Created", message: "Group created", count: 1 },
    source: { component: "op", host: "op-1" },
    ...{ reportingComponent: "op", reportingInstance: "op-1" },
    ...{ firstTimestamp: "2023-11-14T22:13:20Z", lastTimestamp: "2023-11-14T22:13:20Z" },
  });
});

// As when an admission webhook or another controller keeps reverting the operator's changes.
t.test("a repeated Event is sent ten times, then once every ten minutes", async (t) => {
  const { clock, writes, say } = start(t);
  for (let i = 0; i < 1000; i++) await say(`Service main (spec.type ${i})`, "Synced");
  t.equal(writes.length, 10);
  for (let minute = 0; minute < 60; minute++) {
    await clock.advance(MINUTE);
    await say("Service main (spec.type)", "Synced");
  }
  t.ok(writes.length > 10 && writes.length <= 16, `${writes.length}`);
  await say("There is no primary", "Unavailable");
  t.equal(writes.at(-1)?.message, "There is no primary", "other reasons are not limited");
  await say("Service other", "Synced", cluster("other"));
  t.equal(writes.at(-1)?.message, "Service other", "other objects are not limited");
});

t.test("a frequent cause does not suppress another cause of the same reason", async (t) => {
  const { writes, recorder } = start(t);
  for (const cause of [...Array(12).fill("ServerSlow"), "DiskStalled"]) {
    recorder.emit(cluster(), { type: "Warning", reason: "InstanceStuck", message: cause, cause });
  }
  await settle();
  t.strictSame(writes.map(({ message }) => message), [
    ...Array(10).fill("ServerSlow"),
    "DiskStalled",
  ]);
});

// Guarantee: non-blocking-events
t.test("an unreachable API server blocks no caller, and the queue is bounded", async (t) => {
  const { clock, writes, state, recorder, say } = start(t);
  state.failure = () => new Error("connection refused");
  for (let i = 0; i < 5000; i++) {
    recorder.emit(cluster(`c${i}`), { type: "Normal", reason: "Something", message: "text" });
  }
  await settle();
  t.equal(writes.length, 1, "one at a time");
  await clock.advance(30_000);
  t.equal(writes.length, 5, "the first wait is random, then every ten seconds");
  state.failure = () => undefined;
  await clock.advance(10_000);
  t.equal(
    new Set(writes.map(({ name }) => name)).size,
    257,
    "one in flight, 256 queued, the rest dropped",
  );
  await say("afterwards");
  t.equal(writes.at(-1)?.message, "afterwards");
});

t.test("the rate limiter remembers a bounded number of objects", async (t) => {
  const { writes, say } = start(t);
  for (let i = 0; i < 11; i++) await say("again");
  t.equal(writes.length, 10);
  for (let i = 0; i < 1024; i++) await say("text", "Something", cluster(`c${i}`));
  await say("again");
  t.equal(writes.at(-1)?.message, "again", "forgotten, so sent again");
});

t.test("an Event is dropped after two minutes of failures, and the next is sent", async (t) => {
  const { clock, writes, state, say } = start(t);
  state.failure = ({ message }) =>
    message === "first" ? new Error("connection refused") : undefined;
  await say("first");
  await say("second");
  await clock.advance(2 * MINUTE);
  t.same(writes.map(({ message }) => message), [...Array(12).fill("first"), "second"]);
});

t.test("an Event that is emitted just as the queue empties is still sent", async (t) => {
  for (let turns = 0; turns < 20; turns++) {
    const { writes, recorder } = start(t);
    recorder.emit(cluster(), { type: "Normal", reason: "First", message: "text" });
    for (let turn = 0; turn < turns; turn++) await Promise.resolve();
    recorder.emit(cluster(), { type: "Normal", reason: "Second", message: "text" });
    await settle();
    t.equal(writes.length, 2, `${turns} microtasks later`);
  }
});

t.test("an Event that the API server refuses is not retried", async (t) => {
  const { clock, writes, state, say } = start(t);
  state.failure = () => refusal(403, "Forbidden");
  await say();
  await clock.advance(2 * MINUTE);
  t.equal(writes.length, 1);
});

t.test("AlreadyExists after a lost response counts as success", async (t) => {
  const { clock, writes, state, say } = start(t);
  state.failure = () => writes.length === 1 ? new Error("cut off") : refusal(409, "AlreadyExists");
  await say();
  await clock.advance(2 * MINUTE);
  t.equal(writes.length, 2);
  t.equal(writes[1]?.name, writes[0]?.name, "the same Event, not a second one");
});

t.test("two operators give different names to Events for one object in the same millisecond", async (t) => {
  const names = [0.1, 0.9].map(async (random) => {
    const { created, say } = start(t, { random: () => random });
    for (let i = 0; i < 3; i++) await say();
    return created.map(({ metadata }) => metadata.name);
  });
  t.equal(new Set((await Promise.all(names)).flat()).size, 6);
});

t.test("flush() waits for queued Events, up to its timeout", async (t) => {
  const { clock, writes, state, recorder, say } = start(t);
  await say("first");
  await recorder.flush(1000);
  t.equal(writes.length, 1);
  state.failure = () => new Error("connection refused");
  await say("second");
  let flushed = false;
  const flushing = recorder.flush(2000).then(() => flushed = true);
  await clock.advance(1999);
  t.notOk(flushed);
  await clock.advance(1);
  await flushing;
});

for (const cut of [".", "-"]) {
  t.test(`names and messages are truncated to the API server's limits, also at a "${cut}"`, async (t) => {
    const { created, say } = start(t);
    await say("ü".repeat(2000), "Long", cluster(`${"a".repeat(239)}${cut}${"b".repeat(13)}`));
    const { metadata: { name } = { name: "" }, message = "" } = created[0] ?? {};
    t.ok(name.length <= 253, `${name.length}`);
    t.match(name, /^a+[.][0-9a-f]+$/);
    t.ok(Buffer.byteLength(message) <= 1024);
    t.match(message, /^ü+…$/);
  });
}
