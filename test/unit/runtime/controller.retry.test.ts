// The retry policy as a table.

import t from "tap";
import { TerminalError } from "../../../src/base/errors.ts";
import {
  classifyReconcileOutcome,
  type ReconcileResultOrError,
} from "../../../src/runtime/controller.ts";

const failed = (error: unknown, how = {}) => ({ error, expired: false, aborted: false, ...how });

const ROWS: {
  name: string;
  outcome: ReconcileResultOrError;
  want: ReturnType<typeof classifyReconcileOutcome>;
}[] = [
  {
    name: "does not requeue after success",
    outcome: { result: {} },
    want: { end: "success", again: "no" },
  },
  {
    name: "requeues after the requested delay",
    outcome: { result: { requeueAfterMs: 5000 } },
    want: { end: "requeue_after", again: 5000 },
  },
  {
    name: "requeues at once for a delay of zero",
    outcome: { result: { requeueAfterMs: 0 } },
    want: { end: "requeue_after", again: 0 },
  },
  {
    name: "backs off after an error",
    outcome: failed(Object.assign(new Error("no"), { code: "KUBE_API" })),
    want: { end: "error", again: "backoff" },
  },
  {
    name: "backs off after a thrown value that is not an Error",
    outcome: failed(undefined),
    want: { end: "panic", again: "backoff" },
  },
  {
    name: "backs off after a timeout, whatever was thrown",
    outcome: failed(new TerminalError("never"), { expired: true, aborted: true }),
    want: { end: "timeout", again: "backoff" },
  },
  {
    name: "does not retry a terminal error",
    outcome: failed(new TerminalError("never")),
    want: { end: "terminal", again: "no" },
  },
  {
    name: "does not retry an aborted reconcile",
    outcome: failed(new TypeError("undefined"), { aborted: true }),
    want: { end: "aborted", again: "no" },
  },
];

for (const { name, outcome, want } of ROWS) {
  t.test(`classifyReconcileOutcome() ${name}`, async (t) =>
    t.strictSame(classifyReconcileOutcome(outcome), want));
}
