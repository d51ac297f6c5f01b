import t from "tap";
import { parseJobResult, renderJobResult } from "../../../../src/api/backup/job-result.ts";
import {
  parseRecoveryPoint,
  renderRecoveryPoint,
} from "../../../../src/api/backup/recovery-point.ts";

t.test("the facts decide, whatever the wording", async (t) => {
  const error = "Duplicate entry 'nothing was loaded'";
  t.strictSame(parseJobResult(renderJobResult({ data: "changed" }, error)), {
    data: "changed",
    lines: [error],
  });
  t.equal(parseJobResult(renderJobResult({ data: "untouched" }, "no key")).data, "untouched");
  t.strictSame(parseJobResult(error), { lines: [error] });
  t.strictSame(parseJobResult(undefined), { lines: [] });
});

t.test("a recovery point can follow the facts", async (t) => {
  const point = { time: "2026-01-02T03:04:05Z" };
  t.match(
    parseRecoveryPoint(renderJobResult({ data: "deleted" }, renderRecoveryPoint(point))),
    point,
  );
});
