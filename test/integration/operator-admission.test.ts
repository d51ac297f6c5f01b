// Clusters under real mutating admission. long/admission.test.ts has every combination, and waits a minute.

import t from "tap";
import { runScenarios } from "./admission-scenarios.ts";

t.setTimeout(400_000);

t.test("changes and upgrades complete under mutating admission", (t) =>
  runScenarios(t, [
    { change: "requests", of: "templates" },
    { change: "requests", of: "pods" },
    { change: "digests", of: "templates" },
    { change: "registry", of: "pods" },
    { change: "registry", of: "new-pods" },
  ], 0));
