import t from "tap";
import {
  InstanceReportPublisher,
  type InstanceReportPublisherOptions,
} from "../../../../src/agent/publish/publish.ts";
import { buildInstanceReport } from "../../../../src/agent/publish/report.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import * as a from "../builders.ts";

const NEVER = new AbortController().signal;
const report = (mysqldRestarts: number) =>
  buildInstanceReport({
    tasks: {},
    facts: a.facts(0),
    decision: { type: "steady" },
    mysqldRestarts,
    everHadData: false,
    time: "2026-01-01T00:01:00Z",
  });

/** A publisher, the restart counts that it wrote, and an API server that can lose responses. */
function publishing() {
  const clock = new FakeClock();
  const written: number[] = [];
  const network = { losesAnswers: false };
  const patch = (_ref: unknown, { body }: { body: { metadata: { annotations: object } } }) => {
    const [text = ""] = Object.values(body.metadata.annotations) as string[];
    written.push((JSON.parse(text) as { mysqldRestarts: number }).mysqldRestarts);
    return network.losesAnswers ? Promise.reject(new Error("no answer")) : Promise.resolve({});
  };
  const publisher = new InstanceReportPublisher({
    clock,
    log: silentLogger,
    identity: a.identity(0),
    client: { of: () => ({ patch }) },
  } as unknown as InstanceReportPublisherOptions);
  const publish = async (restarts: number): Promise<void> => {
    publisher.publish(report(restarts), NEVER);
    await settle();
  };
  return { clock, network, publish, publisher, written };
}

t.test("a report is written when its meaning has changed", async (t) => {
  const { publish, written } = publishing();
  for (const restarts of [0, 0, 1, 1, 0]) await publish(restarts);
  t.same(written, [0, 1, 0]);
});

t.test("after a write whose response was lost, the previous report is written again", async (t) => {
  const { clock, network, publish, written } = publishing();
  await publish(0);
  network.losesAnswers = true;
  await publish(1);
  network.losesAnswers = false;
  await publish(0);
  t.same(written, [0, 1], "not at once");
  await clock.advance(2_000);
  await publish(0);
  await publish(0);
  t.same(written, [0, 1, 0]);
});

t.test("a report that the API server refuses goes into the Cluster's status", async (t) => {
  const clock = new FakeClock();
  const api = { refuses: true, pod: { metadata: { uid: "uid-0" } } as object | undefined };
  const stored: unknown[] = [];
  type Body = { status?: { refusedReports: Record<string, string | null> } };
  const patch = (_ref: unknown, { body: { status } }: { body: Body }) => {
    if (status === undefined) {
      return api.refuses ? Promise.reject(new Error("webhook")) : Promise.resolve();
    }
    const entry = JSON.parse(status.refusedReports["main-0"] ?? "null");
    return Promise.resolve(stored.push(entry && [entry.mysqldRestarts, entry.refusal]));
  };
  const publisher = new InstanceReportPublisher({
    clock,
    log: silentLogger,
    identity: a.identity(0),
    client: { of: () => ({ get: () => Promise.resolve(api.pod), patch }) },
  } as unknown as InstanceReportPublisherOptions);
  const publish = async (...restarts: number[]): Promise<unknown[]> => {
    for (const count of restarts) {
      publisher.publish(report(count), NEVER);
      await settle();
      await clock.advance(2_000);
    }
    return stored.splice(0);
  };
  const refusal = { podUid: "uid-0", error: "webhook" };
  t.strictSame(await publish(0), [], "not after one failure");
  t.strictSame(await publish(0, 0, 1, 1), [[0, refusal], [1, refusal]], "once for each change");
  publisher.republish();
  t.strictSame(await publish(1, 1), [[1, refusal]], "and on request");
  api.refuses = false;
  t.strictSame(await publish(1, 2), [null], "it is removed when the Pod takes the report");
  api.refuses = true;
  for (const pod of [undefined, { metadata: { uid: "replacement" } }]) {
    api.pod = pod;
    t.strictSame(await publish(3, 3, 3), [], "an agent whose Pod is gone writes nothing");
  }
});

t.test("failing writes are hidden until a report has said so", async (t) => {
  const { clock, network, publish, publisher } = publishing();
  const slow = { ...report(0), findings: [{ reason: "WritesSlow", message: "" }] };
  await publish(0);
  network.losesAnswers = true;
  await publish(1);
  t.notOk(publisher.hidesFailingWrites, "an outage of the API server alone");
  publisher.publish(slow, NEVER);
  t.ok(publisher.hidesFailingWrites);
  network.losesAnswers = false;
  await clock.advance(2_000);
  publisher.publish(slow, NEVER);
  await settle();
  t.notOk(publisher.hidesFailingWrites);
});
