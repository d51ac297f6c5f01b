// The flags that `kubectl mysql changes` gives its Job, and what it makes of the Job's log.

import t from "tap";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import type { Job } from "../../../../src/api/kinds.ts";
import { readFlags } from "../../../../src/commands/flags.ts";
import { backupFlagDefinitions } from "../../../../src/commands/jobs/flags.ts";
import {
  listChanges,
  planSearch,
  type SearchFlags,
} from "../../../../src/plugin/archive/changes.ts";
import { Kubectl } from "../../../../src/plugin/kubectl.ts";

const NOW = Date.parse("2027-01-09T12:00:00Z");

t.test("the Job gets the period in UTC", async (t) => {
  t.strictSame(planSearch({ since: "1h30m" }, NOW), {
    args: ["--since=2027-01-09T10:30:00Z", "--match="],
    notice: "Searching from 2027-01-09T10:30:00Z to the end of the archive.\n",
  });
  const { all, each, json, match, since, until } = backupFlagDefinitions;
  const read = (flags: SearchFlags) =>
    readFlags({ all, each, json, match, since, until }, { ...planSearch(flags, NOW), env: {} });
  t.hasStrict(read({ since: "2027-01-02", until: "2027-01-02 15:30 +01:00", each: true }), {
    since: "2027-01-02T00:00:00Z",
    until: "2027-01-02T14:30:00Z",
    each: true,
    json: false,
  });
  t.hasStrict(read({ output: "yaml", all: true }), { until: "", all: true, json: true });
});

t.test("listChanges()", async (t) => {
  const verbs: unknown[] = [];
  const kubectl = new class extends Kubectl {
    override run([verb]: readonly string[]): string {
      verbs.push(verb);
      return verb === "logs"
        ? 'a warning\n{"since":"x","changes":[]}\n'
        : '{"metadata":{"name":"j"}}';
    }
  }([]);
  const list = (flags: SearchFlags) =>
    listChanges(kubectl, { metadata: { name: "main" } } as Cluster, {
      ...flags,
      loadJobs: async () => ({
        render: () => ({} as Job),
        outcomeOf: () => ({ state: "succeeded" }),
      }),
    });
  await t.rejects(list({ since: "2026-01-02 00:41" }), { message: /--since: .* no time zone/ });
  await t.rejects(list({ since: "2999-01-02" }), { message: /in the future/ });
  await t.rejects(list({ until: "2d" }), { message: /Give an earlier --since/ });
  t.strictSame(verbs, [], "a wrong period starts no Job");
  t.strictSame((await list({ output: "json" })).data, { since: "x", changes: [] });
  t.equal(verbs.at(-1), "delete");
});
