import { existsSync, readdirSync, renameSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import {
  PreStopRequestAuthorizer,
  type PreStopRequestAuthorizerOptions,
} from "../../../../src/agent/act/drain-gate.ts";
import {
  AGENT_WILL_DRAIN_MARKER_FILE,
  DRAIN_REQUEST_MARKER_FILE,
} from "../../../../src/agent/init/stop-signal.ts";
import { createAbortError } from "../../../../src/base/errors.ts";
import { raceWithAbort } from "../../../../src/base/clock.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";

type Read = () => Promise<object | undefined>;
const found = (metadata: object): Read => () => Promise.resolve({ metadata });
const DELETION = { deletionTimestamp: "2026-01-01T00:02:00Z" };
const RUNNING = found({ uid: "uid-0" });
const DELETED = found({ uid: "uid-0", ...DELETION });
const FAILS: Read = () => Promise.reject(new Error("connect ECONNREFUSED 10.0.0.1:443"));

/** A drain takes one second. `sigterm` does what mysqld.sh does first. */
function world(t: Test, read: Read, { podUid = "uid-0", files = {} } = {}) {
  const clock = new FakeClock();
  const runDirectory = t.testdir(files);
  const lifetime = new AbortController();
  const api = { read };
  const counts = { reads: 0, drains: 0 };
  const get = (_ref: unknown, signal: AbortSignal) => {
    counts.reads++;
    return raceWithAbort(api.read(), signal);
  };
  const options = {
    identity: { ...a.identity(0), podUid },
    client: { of: () => ({ get }) },
    clock,
    log: silentLogger,
    runDirectory,
    drain: async () => {
      counts.drains++;
      await clock.sleep(1_000, lifetime.signal);
      return "done";
    },
  };
  const gate = new PreStopRequestAuthorizer(
    options as unknown as PreStopRequestAuthorizerOptions,
    lifetime.signal,
  );
  const request = join(runDirectory, DRAIN_REQUEST_MARKER_FILE);
  return {
    ...{ api, clock, counts, gate, lifetime },
    files: () => readdirSync(runDirectory),
    sigterm: () => renameSync(join(runDirectory, AGENT_WILL_DRAIN_MARKER_FILE), request),
    scriptWaits: () => existsSync(request),
  };
}

const ROWS: [name: string, read: Read, status: number, podUid?: string][] = [
  ["the Pod runs", RUNNING, 403],
  ["the Pod runs, and the agent does not know its uid", RUNNING, 403, ""],
  ["the API server refuses the connection", FAILS, 403],
  ["the API server never answers", () => new Promise(() => {}), 403],
  ["the Pod is being deleted", DELETED, 200],
  ["the Pod is being deleted, and the agent does not know its uid", DELETED, 200, ""],
  ["the Pod was deleted by force", () => Promise.resolve(undefined), 200],
  ["another Pod has its name", found({ uid: "another" }), 200],
];

for (const [name, read, status, podUid = "uid-0"] of ROWS) {
  t.test(`/drain answers ${status} when ${name}`, async (t) => {
    const w = world(t, read, { podUid });
    const answer = w.gate.answer();
    await w.clock.advance(5_000);
    t.equal((await answer).status, status);
    t.notMatch((await answer).body, "10.0.0.1", "the caller learns nothing about the API server");
    t.strictSame(w.files(), status === 200 ? [] : [AGENT_WILL_DRAIN_MARKER_FILE]);
    await w.clock.advance(30_000);
    t.equal(w.counts.drains, status === 200 ? 1 : 0);
    t.strictSame([w.files(), w.clock.pending], [[], 0], "no file and no timer is left");
  });
}

const SIGTERMS: [name: string, read: Read, afterMs: number][] = [
  ["the kubelet stops a Pod that is not deleted", RUNNING, 0],
  ["the API server is unreachable", FAILS, 0],
  ["SIGTERM arrives just before the offer expires", RUNNING, 29_999],
];

for (const [name, read, afterMs] of SIGTERMS) {
  t.test(`SIGTERM drains the Pod when ${name}`, async (t) => {
    const w = world(t, read);
    await w.gate.answer();
    await w.clock.advance(afterMs);
    w.sigterm();
    await w.clock.advance(100);
    t.equal(w.counts.drains, 1);
    t.ok(w.scriptWaits(), "mysqld keeps running during the switchover");
    await w.clock.advance(1_000);
    t.strictSame(w.files(), [], "then mysqld may stop");
  });
}

t.test("an earlier request does not shorten the kubelet's offer", async (t) => {
  const w = world(t, RUNNING);
  await w.gate.answer();
  await w.clock.advance(29_000);
  await w.gate.answer();
  await w.clock.advance(29_000);
  t.strictSame(w.files(), [AGENT_WILL_DRAIN_MARKER_FILE]);
});

t.test("the kubelet's request is not answered from a read that began before it", async (t) => {
  const slow = Promise.withResolvers<object | undefined>();
  const w = world(t, () => slow.promise);
  const early = w.gate.answer();
  await settle();
  w.api.read = DELETED;
  const kubelet = w.gate.answer();
  slow.resolve(await RUNNING());
  await w.clock.advance(1_200);
  t.strictSame([(await early).status, (await kubelet).status], [403, 200]);
});

t.test("a flood of requests causes five reads a second and one drain at a time", async (t) => {
  const w = world(t, DELETED);
  for (let ms = 0; ms < 950; ms += 50) {
    for (let n = 0; n < 10; n++) void w.gate.answer();
    await w.clock.advance(50);
  }
  t.strictSame(w.counts, { reads: 5, drains: 1 });
});

t.test("mysqld.sh does not wait for an agent that has stopped or was killed", async (t) => {
  const w = world(t, RUNNING, {
    files: { [AGENT_WILL_DRAIN_MARKER_FILE]: "", [DRAIN_REQUEST_MARKER_FILE]: "" },
  });
  t.strictSame(w.files(), [], "a new agent removes what the killed one left");
  await w.gate.answer();
  w.lifetime.abort(createAbortError("SIGTERM"));
  await settle();
  t.strictSame([w.files(), w.counts.drains], [[], 0]);
});
