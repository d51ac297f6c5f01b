// The flags that `kubectl mysql changes` gives its Job, and what it makes of the Job's log.

import t from "tap";
import type { Job } from "../../../../src/api/kinds.ts";
import type { Clock } from "../../../../src/base/clock.ts";
import * as jobs from "../../../../src/controllers/undo/jobs.ts";
import { readFlags } from "../../../../src/commands/flags.ts";
import { backupFlagDefinitions } from "../../../../src/commands/jobs/flags.ts";
import {
  listChanges,
  planSearch,
  type SearchFlags,
} from "../../../../src/plugin/archive/changes.ts";
import { Kubectl, KubectlError } from "../../../../src/plugin/kubectl.ts";
import { aCluster, DATA_VOLUME } from "../../controllers/cluster/builders.ts";
import { backupTemplate, statefulSet } from "../../controllers/schedule/builders.ts";

const NOW = Date.parse("2027-01-09T12:00:00Z");

t.test("the Job gets the period in UTC", async (t) => {
  t.hasStrict(planSearch({ since: "1h30m" }, NOW), {
    notice: "Searching from 2027-01-09T10:30:00Z to the end of the archive.",
  });
  const { all, each, json, match, runs, since, until } = backupFlagDefinitions;
  const read = (flags: SearchFlags) =>
    readFlags(
      { all, each, json, match, runs, since, until },
      { ...planSearch(flags, NOW), env: {} },
    );
  t.hasStrict(read({ since: "2027-01-02", until: "2027-01-02 15:30 +01:00", each: true }), {
    since: "2027-01-02T00:00:00Z",
    until: "2027-01-02T14:30:00Z",
    each: true,
    json: false,
    runs: true,
  });
  t.hasStrict(read({ output: "yaml", all: true }), { until: "", all: true, json: true });
});

/** The user may list Pods, but not get them. */
class World extends Kubectl {
  job: Job | undefined;
  created = 0;
  output = "";
  outages = 0;
  stateOf = (): object => ({ terminated: { exitCode: 0 } });

  override run([verb, target = "", ...flags]: readonly string[], input = ""): string {
    if (verb === "create") {
      this.created++;
      return JSON.stringify(this.job = { ...JSON.parse(input), metadata: { name: "j", uid: "u" } });
    }
    if (verb === "delete") this.job = undefined;
    if (verb === "logs") {
      if (target !== "job/j") throw new KubectlError("(Forbidden)");
      return flags.includes("--tail=-1") ? 'a warning\n{"since":"x","changes":[]}\n' : "";
    }
    if (target === "pods" && this.outages-- > 0) throw new KubectlError("connection refused");
    const state = this.stateOf();
    const pod = {
      metadata: { name: "p" },
      status: { containerStatuses: [{ name: "search", state }] },
    };
    return JSON.stringify(
      { job: this.job, pods: { items: [pod] }, statefulset: statefulSet }[target],
    );
  }

  list(flags: SearchFlags): ReturnType<typeof listChanges> {
    let now = NOW;
    const sleep = async (ms: number): Promise<void> => {
      if ((now += ms) > NOW + 3_600_000) throw new Error("the command hangs");
    };
    const clock = { now: () => now, monotonic: () => now, sleep } as unknown as Clock;
    const print = (text: string): string => this.output += text;
    return listChanges(
      { kubectl: this, jobs, clock, print, progress: print, confirm: undefined, onInterrupt() {} },
      aCluster({ ...DATA_VOLUME, archive: { storageProvider: backupTemplate.storageProvider } }),
      flags,
    );
  }
}

t.test("a wrong period starts no Job", async (t) => {
  const world = new World([]);
  await t.rejects(world.list({ since: "2026-01-02 00:41" }), /--since: .* with its time zone/);
  await t.rejects(world.list({ since: "2999-01-02" }), /in the future/);
  await t.rejects(world.list({ until: "2d" }), /Give an earlier --since/);
  t.equal(world.created, 0);
});

t.test("a search outlasts an outage of the API server, and deletes its Job", async (t) => {
  const world = new World([]);
  world.outages = 3;
  t.strictSame((await world.list({ output: "json" })).data, { since: "x", changes: [] });
  t.strictSame([world.created, world.job], [1, undefined]);
});

t.test("a rejected login is not retried", async (t) => {
  const world = new World([]);
  world.stateOf = () => {
    throw new KubectlError("error: You must be logged in to the server (Unauthorized)");
  };
  await t.rejects(world.list({}), /Unauthorized/);
  t.notMatch(world.output, "Retrying");
});

t.test("the Job's summary decides the last lines", async (t) => {
  const world = new World([]);
  const summary = {
    canApply: false,
    needsCopy: true,
    beginsLater: false,
    archiveEnd: { until: "T" },
  };
  world.stateOf = () => ({ terminated: { exitCode: 0, message: JSON.stringify(summary) } });
  const { text } = await world.list({});
  t.match(text, /Changes after T are not archived yet[^]*For a copy/);
  t.notMatch(text, "--apply");
  await world.list({ output: "json" });
  t.match(world.output, "Changes after T", "a script's user is told too");
});

t.test("a failed or blocked Job is reported and deleted", async (t) => {
  const world = new World([]);
  world.stateOf = () => ({ terminated: { exitCode: 3, message: "no logs" } });
  await t.rejects(world.list({}), /the search has failed: no logs/);
  world.stateOf = () => ({ waiting: { reason: "ErrImagePull" } });
  await t.rejects(world.list({}), /still blocked/);
  t.match(world.output, /Job j waits: .*ErrImagePull/);
  t.strictSame([world.created, world.job], [2, undefined]);
});
