import t from "tap";
import { areInterchangeableVersions } from "../../../../../src/agent/act/switchover/redirect.ts";

t.test("clients are not redirected for a switchover between incompatible versions", async (t) => {
  for (
    const [target, primary, expected] of [
      ["9.7.4-2", "9.7.4", true],
      ["8.4.3", "8.4.2", true],
      ["9.7.4-2", "8.4.2", false],
      ["8.4.2", "8.0.34", false],
      ["8.0.35", "8.0.34", false],
      ["8.0.34-log", "8.0.34", true],
    ] as const
  ) t.equal(areInterchangeableVersions(target, primary), expected, `${primary} to ${target}`);
});
