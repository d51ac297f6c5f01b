// Every kind of mutating admission at every place, each with a quiet minute.

import t from "tap";
import { runScenarios } from "../admission-scenarios.ts";

t.setTimeout(600_000);

const scenarios = (["requests", "digests", "registry"] as const).flatMap((change) =>
  (["templates", "pods", "new-pods"] as const).map((of) => ({ change, of }))
);

t.test("under every mutating admission policy, a settled Cluster causes no write for a minute", (t) =>
  runScenarios(t, scenarios, 60_000));
