// The steps of an approved reclone, and everything that must keep it from replacing the data.

import t from "tap";
import type { Job, Pod } from "../../../../src/api/kinds.ts";
import { RESTORE_ANNOTATION } from "../../../../src/api/labels.ts";
import { parseCommandLine } from "../../../../src/commands/config.ts";
import { recloneJobName } from "../../../../src/controllers/standby/reclone.ts";
import { aJob, aTry, type End } from "../job-builders.ts";
import { approving, ERRANT, reconcile, REPLICA, type Situation } from "./reclone-builders.ts";

const HASH = reconcile().offer?.hash ?? "";
const RECORD = { plan: HASH, generation: 2, errant: ERRANT, state: "Running" };
const NO_JOB = { hasMembers: false, pods: [], missing: [] };
const POINT = { time: "2026-01-02T00:00:00Z", gtidExecuted: "u:1-5" };

function stopping({ metadata, status, ...more }: Situation = {}) {
  return reconcile({
    metadata: { ...approving(HASH), ...metadata },
    status: { reclone: RECORD, ...status },
    reclone: { ...NO_JOB, hasMembers: true },
    ...more,
  });
}

const stopped = (more: Situation = {}) =>
  stopping({ pods: [], replicas: 0, reclone: NO_JOB, ...more });

function withJob(end: End, pods: Pod[], more: Situation = {}, hasMembers = false) {
  const job = { ...stopped().job, status: aJob("", end).status } as Job;
  return stopped({ reclone: { ...NO_JOB, job, pods, hasMembers }, ...more });
}

const copied = (more?: Situation, hasMembers?: boolean) =>
  withJob("complete", [aTry("restore", 1, [0, JSON.stringify(POINT)])], more, hasMembers);
const cutOver = { spec: { replica: { ...REPLICA, enabled: false } } };

t.test("only the approval of the current plan starts a reclone", async (t) => {
  const approved = { metadata: approving(HASH) };
  const { actions, patch } = reconcile(approved);
  t.strictSame(patch, { reclone: { ...RECORD, message: null } });
  t.equal(actions.length, 1, "no member stops before the approval is recorded");
  const rows: [string, Situation][] = [
    ["no approval", {}],
    ["another hash", { metadata: approving("0123456789abcdef") }],
    ["a further errant transaction", { ...approved, report: { errant: `${ERRANT}-8` } }],
    ["a cut-over", { ...approved, ...cutOver }],
    ["a pause", { ...approved, spec: { paused: true } }],
    ["a Restore", { metadata: approving(HASH, { [RESTORE_ANNOTATION]: "back" }) }],
    ["it has failed", { ...approved, status: { reclone: { ...RECORD, state: "Failed" } } }],
    ["it has run", { ...approved, status: { reclone: { ...RECORD, state: "Copied" } } }],
  ];
  for (const [name, situation] of rows) {
    const { patch, replicas } = reconcile(situation);
    t.strictSame([patch, replicas], [undefined, 2], name);
  }
});

t.test("the Job starts only when no member can run", async (t) => {
  t.hasStrict(stopping(), { replicas: 1, job: undefined, offer: undefined });
  t.match(stopping().ready, { reason: "Restoring", message: /being recloned.*To cancel/ });
  t.equal(stopped({ replicas: 1 }).job, undefined, "the StatefulSet may create a Pod");
  t.equal(stopped({ reclone: { ...NO_JOB, hasMembers: true } }).job, undefined, "a stale cache");
  t.equal(stopping({ replicas: 0, reclone: NO_JOB }).job, undefined, "a Pod in the cache");
  const orphan = stopped({ reclone: { ...NO_JOB, pods: [aTry("restore", 1)] } });
  t.equal(orphan.job, undefined, "a deleted Job's Pod still runs");
  t.equal(stopped().job?.metadata.name, `main-reclone-${HASH.slice(0, 8)}`);
  t.equal(recloneJobName("x".repeat(52), HASH).length, 63);
});

t.test("the Job copies the source itself, beside the previous data", async (t) => {
  const requestOf = (spec: object, status = {}) => {
    const args = stopped({ spec, status }).job?.spec.template.spec?.containers[0]?.args ?? [];
    const env = { MYSQL_CLUSTER_NAME: "main", POD_NAMESPACE: "db", POD_UID: "1" };
    const command = parseCommandLine({ args, env, readFile: () => undefined });
    return command.type === "copy" ? command.config.request : command;
  };
  const request = { beside: HASH, replica: { source: { host: "old" } } };
  t.hasStrict(requestOf({}), { ...request, from: { method: "Auto" } }, "without initFrom");
  for (const [unverifiedSource, skips] of [["old:3306", true], ["older:3306", undefined]]) {
    const replica = { source: { insecureSkipTLSVerify: skips } };
    t.hasStrict(
      requestOf({}, { unverifiedSource }),
      { replica },
      `0.6.0 followed ${unverifiedSource}`,
    );
  }
  const initFrom = { source: { method: "Dump", host: "stale" } };
  t.hasStrict(requestOf({ initFrom }), { ...request, from: { method: "Dump", host: undefined } });
  const claims = stopped().job?.spec.template.spec?.volumes
    ?.flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []);
  t.strictSame(claims, ["data-main-0"]);
});

t.test("a complete copy ends the old group in one write", async (t) => {
  const restore = { uid: HASH, previousData: "Keep", isStandby: true, endedGroup: "g" };
  const none = { instance: null, serverUuid: null, intentAt: null, groupName: null, at: null };
  t.strictSame(copied().patch, {
    bootstrap: { ...none, restore },
    recovery: null,
    restoredTo: { ...POINT, warning: null },
    reclone: { state: "Copied" },
  });
  const unrelated = { metadata: { generation: 3 }, spec: { stopped: true } };
  t.equal(copied(unrelated).patch.reclone?.state, "Copied", "a change that the copy does not use");
  t.strictSame(copied({ spec: { paused: true } }).actions, [], "a pause holds it");
});

t.test("nothing is replaced after a failure or a changed fact", async (t) => {
  const failed = aTry("restore", 1, [3, "no route"]);
  failed.metadata.uid = "pod";
  const report = { podUid: "pod", copiedBytes: 0, totalBytes: 0, warnings: [] };
  const obstacles = { status: { initialCopy: { ...report, obstacles: ["A.", "B."] } } };
  const other = { spec: { replica: { ...REPLICA, source: { ...REPLICA.source, host: "new" } } } };
  const rows: [ReturnType<typeof reconcile>, RegExp][] = [
    [stopping(cutOver), /no longer asks for a standby/],
    [stopping({ metadata: { generation: 4 } }), /spec has changed/],
    [stopping({ report: { role: "Active" } }), /has become active/],
    [stopping({ report: { errant: `${ERRANT}-8` } }), /more transactions/],
    [stopping({ reclone: { ...NO_JOB, missing: ["no Secret"] } }), /^no Secret$/],
    [stopped({ metadata: { generation: 4 } }), /spec has changed/],
    [withJob("failed", [failed]), /has failed: no route$/],
    [withJob("failed", [failed], obstacles), /cannot be copied: \(1\) A\. \(2\) B$/],
    [withJob("complete", []), /without a result/],
    [copied(cutOver), /no longer asks for a standby/],
    [copied({ spec: { replica: undefined } }), /no longer asks for a standby/],
    [copied(other), /spec has changed/],
    [copied({ spec: { mysqld: { lower_case_table_names: 1 } } }), /spec has changed/],
    [copied({ metadata: { annotations: {} } }), /approval was removed/],
    [copied({}, true), /a member was started/],
  ];
  for (const [{ actions, patch }, why] of rows) {
    t.match(patch, { reclone: { state: "Failed", message: why } });
    t.strictSame(Object.keys(patch), ["reclone"], `${why}: the group stays recorded`);
    t.strictSame(actions.map(({ event }) => event), ["RestoreFailed"], `${why}: no other write`);
  }
});

t.test("a cancelled Job ends before any member starts", async (t) => {
  for (const pods of [[aTry("restore", 1)], []]) {
    const { actions, patch, ready, replicas } = withJob("running", pods, cutOver);
    t.strictSame([patch, replicas], [undefined, 0]);
    t.equal(actions.filter(({ type }) => type === "evict").length, pods.length);
    t.strictSame(
      actions.filter(({ object }) => object.kind === "Job").map(({ body }) => body),
      [{ spec: { activeDeadlineSeconds: 1 } }],
      "its deadline ends the Job, because evictions use up no attempt",
    );
    t.match(ready?.message, /being cancelled: the spec no longer asks for a standby/);
  }
  const { actions, ready } = withJob("running", [aTry("restore", 1)]);
  t.notOk(actions.some(({ type }) => type === "evict"), "a wanted Job keeps running");
  t.match(ready?.message, /is checking old/);
});
