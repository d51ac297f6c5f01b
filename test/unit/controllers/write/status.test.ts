import t from "tap";
import { clusters } from "../../../../src/api/group.ts";
import type { EventContent } from "../../../../src/controllers/write/recorder.ts";
import { writeStatus } from "../../../../src/controllers/write/status.ts";
import { ApiError } from "../../../../src/kube/api-error.ts";
import { aCluster } from "../cluster/builders.ts";

for (const [httpStatus, warnings] of [[400, 1], [403, 1], [500, 1], [409, 0], [503, 0]] as const) {
  t.test(`a status write that fails with ${httpStatus} emits ${warnings} Events`, async (t) => {
    const error = new ApiError("apply", httpStatus, { status: { message: "the webhook's words" } });
    const events: EventContent[] = [];
    const writer = {
      client: { of: () => ({ apply: () => Promise.reject(error) }) },
      recent: { note() {} },
      recorder: { emit: (_: unknown, event: EventContent) => events.push(event) },
    };
    const write = { type: clusters, object: aCluster(), status: {} };
    await t.rejects(writeStatus(writer as never, write, new AbortController().signal), error);
    t.equal(events.length, warnings);
    for (const event of events) {
      t.match(event, { type: "Warning", message: /status is outdated.*the webhook's words/ });
    }
  });
}
