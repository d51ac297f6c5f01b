// How the Job's report reaches the Cluster's status.

import t from "tap";
import { untilAborted } from "../../../src/base/clock.ts";
import { ApiError } from "../../../src/kube/api-error.ts";
import { withPublishedReport } from "../../../src/verify/publish.ts";
import { surroundings } from "./builders.ts";

const refusal = (status: number) => Promise.reject(new ApiError("patch", status, { status: {} }));

t.test("the Job waits for the operator, and its result outlasts an API outage", async (t) => {
  const options = surroundings();
  const { clock, findings } = options;
  const published: boolean[] = [];
  await withPublishedReport({
    ...options,
    async publish({ isComplete }) {
      if (clock.time < 3_000) await refusal(422);
      if (isComplete && clock.time < 600_000) await refusal(503);
      published.push(isComplete);
    },
  }, async () => void (findings.isComplete = true));
  t.strictSame(published, [false, true]);
});

t.test("a Job that the status does not name does not start, or stops", async (t) => {
  const never = { ...surroundings(), publish: () => refusal(422) };
  await t.rejects(withPublishedReport(never, async () => void t.fail("started")), /cannot write/);

  const options = surroundings();
  const publish = async () => options.clock.time > 0 && await refusal(422);
  await t.rejects(
    withPublishedReport({ ...options, publish }, async (signal) => {
      options.findings.progress.comparedRows++;
      await untilAborted(signal);
      signal.throwIfAborted();
    }),
    /superseded/,
  );
});
