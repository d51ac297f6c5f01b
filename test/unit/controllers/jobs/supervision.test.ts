// What the operator notes on a Job, and when it moves the deadline or frees a volume.

import { JOB_PROGRESS_ANNOTATION } from "../../../../src/api/labels.ts";
import { jobOutcome } from "../../../../src/controllers/jobs/storage-job.ts";
import { planSupervision } from "../../../../src/controllers/jobs/supervision.ts";

import t from "tap";

const HOUR = 3_600;
const plan = (
  { log = "", pods = [], events = [], spec = {}, status = {} }: Record<string, object | string>,
) =>
  planSupervision(
    {
      job: {
        metadata: { name: "j" },
        spec: { activeDeadlineSeconds: 48 * HOUR, template: {}, ...spec as object },
        status: { startTime: "2026-01-01T00:00:00Z", ...status as object },
      },
      pods,
      log,
      events,
    } as never,
  );
const aPod = (name: string, phase: string) => ({
  metadata: { name, creationTimestamp: name },
  spec: { volumes: [{ ephemeral: {} }] },
  status: { phase },
});

t.test("progress is noted and moves the deadline, unless the Job is being ended", async (t) => {
  const line = {
    time: "2026-01-02T06:30:00.000Z",
    level: "info",
    msg: "replaying",
    percent: 40,
    secondsLeft: 600,
  };
  const [log, pods] = [JSON.stringify(line), [aPod("1", "Running")]];
  t.strictSame(plan({ log, pods })[0]?.body, {
    metadata: { annotations: { [JOB_PROGRESS_ANNOTATION]: "replaying: 40 %, about 10 min left" } },
    spec: { activeDeadlineSeconds: 78 * HOUR },
  });
  t.equal(plan({ log, pods, spec: { activeDeadlineSeconds: 1 } })[0]?.body?.spec, undefined);
  t.strictSame(plan({ log: log.replace("info", "warn"), pods }), []);
});

t.test("a refused Pod is an obstacle until a Pod exists", async (t) => {
  const events = [{
    involvedObject: {},
    reason: "FailedCreate",
    message: 'Error creating: pods "j-x" is forbidden: exceeded quota',
  }];
  t.match(JSON.stringify(plan({ events })), "cannot be created: forbidden: exceeded quota. Change");
  t.strictSame(plan({ events, pods: [aPod("1", "Pending")] }), []);
});

t.test("a failed Job keeps only its last Pod, for a day", async (t) => {
  const writes = plan({
    pods: [aPod("2", "Failed"), aPod("1", "Failed")],
    spec: { ttlSecondsAfterFinished: 900 },
    status: { conditions: [{ type: "Failed", status: "True" }] },
  });
  t.strictSame(writes.map(({ body, object }) => body ?? object.metadata.name), [{
    spec: { ttlSecondsAfterFinished: 24 * HOUR },
  }, "1"]);
});

t.test("a Job that an injected container holds is ended, and keeps its own result", async (t) => {
  const job = {
    metadata: { name: "j" },
    spec: { template: { spec: { containers: [{ name: "own" }] } } },
  };
  for (
    const [exitCode, expected] of [
      [0, { state: "succeeded", message: "text" }],
      [1, {
        state: "failed",
        failure: "text",
        data: undefined,
      }],
    ] as const
  ) {
    const terminated = { exitCode, message: "text", finishedAt: "1970-01-01T00:00:00Z" };
    const containerStatuses = [
      { name: "own", state: { terminated } },
      { name: "proxy", state: { running: {} } },
    ];
    const pods = [{ ...aPod("1", "Running"), status: { containerStatuses } }];
    const bodyAt = (now: number) =>
      planSupervision({ job, pods, log: "", events: [], now } as never)[0]?.body;
    t.equal(bodyAt(29_000), undefined);
    t.strictSame(bodyAt(30_000)?.spec, { activeDeadlineSeconds: 1 });
    const status = { conditions: [{ type: "Failed", status: "True" }] };
    t.strictSame(jobOutcome({ ...bodyAt(30_000), status } as never, [], "own"), expected);
  }
});
