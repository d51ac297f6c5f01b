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
  return { clock, network, publish, written };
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
