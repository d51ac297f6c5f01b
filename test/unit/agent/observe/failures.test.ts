import t from "tap";
import { ConsecutiveFailureCounter } from "../../../../src/agent/observe/failures.ts";

const reported = (cause: string) => [{
  reason: "ActionFailing",
  message: `reloading the certificates keeps failing: ${cause}. Correct the Secret`,
}];

t.test("a task's failure is reported from the third in a row until it succeeds", async (t) => {
  const failure = new ConsecutiveFailureCounter("reloading the certificates", "Correct the Secret");
  const fail = (text: string) => {
    failure.failed(new Error(text));
    return failure.findings;
  };
  t.strictSame([fail("timeout after 51 ms"), fail("timeout after 52 ms")], [[], []]);
  t.strictSame(fail("timeout after 53 ms"), reported("timeout after 51 ms"), "stable text");
  t.strictSame(fail("bad key"), reported("bad key"), "a new cause replaces it");
  failure.succeeded();
  t.strictSame(failure.findings, []);
  t.strictSame(fail("bad key"), [], "the count starts again");
});
