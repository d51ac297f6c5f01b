// The operator and the program of the comparison's Job on a real API server. The test runs that
// program itself. With one member and no source, it connects to no mysqld.

import t from "tap";
import type { Cluster } from "../../src/api/cluster/cluster.ts";
import { noticesOf, verificationOf } from "../../src/api/cluster/verification.ts";
import { clusters } from "../../src/api/group.ts";
import { configMaps, events, jobs, persistentVolumeClaims, pods } from "../../src/api/kinds.ts";
import {
  DIFFERING_ANNOTATION,
  VERIFY_ANNOTATION,
  VERIFY_KEEP_ANNOTATION,
} from "../../src/api/labels.ts";
import { configMapName } from "../../src/api/names.ts";
import { formatTime, systemClock as clock } from "../../src/base/clock.ts";
import { createLogger } from "../../src/base/log.ts";
import { parseCommandLine } from "../../src/commands/config.ts";
import { runVerify } from "../../src/commands/verify.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const LIMIT_MS = 120_000;
t.setTimeout(600_000);

t.test(
  "an annotation starts a Job, whose report becomes the status",
  { timeout: 600_000 },
  async (t) => {
    const world = await World.start(t);
    const namespace = await world.namespace("verify");
    const main = { namespace, name: "main" };
    world.operator(t);
    await world.create(namespace, { members: 1 });
    await waitFor(
      "a Pod",
      LIMIT_MS,
      async () => (await world.list(pods, namespace)).length > 0 || "none",
    );
    await world.pretendBootstrapped(namespace);
    await world.pretendOnline(namespace, "main-0", { role: "primary" });
    await world.untilCondition(namespace, "Available", "True PrimaryOnline");

    const current = async () => verificationOf((await world.cluster(namespace)).status);
    const until = async (state: string) => {
      await waitFor(state, LIMIT_MS, async () => {
        const now = await current();
        return now?.state === state || JSON.stringify(now);
      });
      return await current();
    };
    const request = async (value: string) => {
      const body = { metadata: { annotations: { [VERIFY_ANNOTATION]: value } } };
      await world.client.of(clusters).patch(main, { body }, LIMIT);
      const name = (await until("Running"))?.job ?? "";
      return { name, namespace };
    };
    const runJob = async (ref: typeof main) => {
      const job = await world.client.of(jobs).get(ref, LIMIT);
      const command = parseCommandLine({
        args: [
          ...job?.spec.template.spec?.containers[0]?.args ?? [],
          `--kubeconfig=${world.operatorKubeconfig}`,
          `--result-file=${folder}/result`,
        ],
        env: { MYSQL_CLUSTER_NAME: "main", POD_NAMESPACE: namespace },
        readFile: () => undefined,
      });
      if (command.type !== "verify") throw new Error(`not a comparison: ${command.type}`);
      const log = createLogger({ level: "error", format: "text", clock, write: () => {} });
      await runVerify({ ...command.config, env: {}, log, clock }, AbortSignal.timeout(LIMIT_MS));
    };
    const folder = t.testdir();

    await runJob(await request("1"));
    const first = await until("Undecided");
    t.match(first, { request: "1", message: /A single member without a source/ });

    const second = await request("2");
    t.match(await current(), { report: undefined, completedAt: undefined }, "nothing is left over");
    const report = { ...first?.report, isComplete: false, undecided: [], different: ["main-0"] };
    const body = { status: { verification: { report } } };
    await world.client.of(clusters).patch(main, { body, subresource: "status" }, LIMIT);
    await world.untilCondition(namespace, "Degraded", "True DataDiffers");
    await world.client.of(jobs).delete(second, {}, LIMIT);
    t.match(await until("Different"), { message: /was deleted/, differing: [{ name: "main-0" }] });

    await runJob(await request("3"));
    t.strictSame((await until("Undecided"))?.differing, [], "a lone member differs from no other");
    await waitFor("the Events", LIMIT_MS, async () => {
      const reasons = (await world.list(events, namespace)).map(({ reason }) => reason);
      const expected = ["Verifying", "VerificationUndecided", "DataDiffers"];
      return expected.every((reason) => reasons.includes(reason)) || reasons.join();
    });
  },
);

t.test("a Cluster that is recreated on its volumes still knows a difference", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("recreated");
  const main = { namespace, name: "main" };
  const storage = {
    accessModes: ["ReadWriteOnce" as const],
    resources: { requests: { storage: "1Gi" } },
  };
  const spec = { members: 2, volumeClaimTemplate: { metadata: { name: "data" }, spec: storage } };
  const claim = { namespace, name: "data-main-1" };
  const claims = world.client.of(persistentVolumeClaims);
  const type = { apiVersion: "v1", kind: "PersistentVolumeClaim" };
  await claims.create({ ...type, metadata: claim, spec: storage }, LIMIT);
  const setDiffering = (differing: object[]) => {
    const body = { status: { verification: { state: "Different", differing } } };
    return world.client.of(clusters).patch(main, { body, subresource: "status" }, LIMIT);
  };
  const differing = [{ name: "main-1", since: "2026-01-02T00:00:00Z" }];
  world.operator(t);
  await world.create(namespace, spec);
  await setDiffering(differing);
  await waitFor("the claim's record", LIMIT_MS, async () => {
    const { annotations } = (await claims.get(claim, LIMIT))?.metadata ?? {};
    return annotations?.[DIFFERING_ANNOTATION] !== undefined || "none";
  });

  await world.client.of(clusters).delete(main, {}, LIMIT);
  await world.create(namespace, spec);
  const current = async () => verificationOf((await world.cluster(namespace)).status);
  await waitFor("the result", LIMIT_MS, async () => await current() !== undefined || "none");
  t.strictSame((await current())?.differing, differing);
});

t.test("a dead end becomes a tie, which the user decides by an annotation", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("tie");
  const main = { namespace, name: "main" };
  const patch = (body: object) => world.client.of(clusters).patch(main, { body }, LIMIT);
  const until = (what: string, holds: (cluster: Cluster) => boolean) =>
    waitFor(what, LIMIT_MS, async () => {
      const cluster = await world.cluster(namespace);
      return holds(cluster) || JSON.stringify(cluster.status?.verification ?? {});
    });
  const warns = (text: RegExp) => ({ status }: Cluster) =>
    text.test(JSON.stringify(status?.warnings));
  world.operator(t);
  await world.create(namespace, { members: 2, verifySchedule: "0 25 * * *" });
  await waitFor(
    "Pods",
    LIMIT_MS,
    async () => (await world.list(pods, namespace)).length > 1 || "fewer",
  );
  await world.pretendBootstrapped(namespace);
  await world.pretendOnline(namespace, "main-0", { role: "primary" });
  await world.pretendOnline(namespace, "main-1", { role: "secondary" });
  await until("both members", ({ status }) => status?.onlineMembers === 2);
  await until("the invalid schedule", warns(/VerificationUndecided/));
  await patch({ spec: { verifySchedule: null } });
  await until("no warning", (cluster) => !warns(/VerificationUndecided/)(cluster));

  // An earlier time than the group's creation would start a comparison.
  const since = formatTime(clock.now());
  const differing = ["main-0", "main-1"].map((name) => ({ name, since }));
  const body = { status: { verification: { state: "Different", differing, completedAt: since } } };
  await world.client.of(clusters).patch(main, { body, subresource: "status" }, LIMIT);
  await until("the tie", warns(/Tie between main-0 and main-1/));
  const keep = async (value: string) => {
    await patch({ metadata: { annotations: { [VERIFY_KEEP_ANNOTATION]: value } } });
    await until("the answer", ({ metadata }) => !metadata.annotations?.[VERIFY_KEEP_ANNOTATION]);
    return (await world.cluster(namespace)).status?.verification;
  };
  t.match(await keep("main-1"), { tie: { since }, keepRefusal: `main-1@${since}` });
  const chosen = { tie: undefined, keepRefusal: undefined, differing: [{ name: "main-0" }] };
  t.match(await keep(`main-1@${since}`), chosen);
  t.match(await keep(`main-0@${since}`), { differing: [{ name: "main-1", kept: "main-0" }] });

  const overdue = { verification: null, bootstrap: { at: "2020-01-01T00:00:00Z" } };
  await world.client.of(clusters).patch(
    main,
    { body: { status: overdue }, subresource: "status" },
    LIMIT,
  );
  await patch({ spec: { verifySchedule: "@daily" } });
  await until("the scheduled run", ({ status }) => verificationOf(status)?.state === "Running");
});

t.test("a Cluster is compared by default, and an equal result ends the old default", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("default");
  const main = { namespace, name: "main" };
  const patchStatus = (status: object) =>
    world.client.of(clusters).patch(main, { body: { status }, subresource: "status" }, LIMIT);
  const until = async (what: string, holds: (status: Cluster["status"]) => unknown) => {
    await waitFor(what, LIMIT_MS, async () => {
      const { status } = await world.cluster(namespace);
      return !!holds(status) || JSON.stringify(status?.verification ?? {});
    });
    const { status } = await world.cluster(namespace);
    return { ...verificationOf(status), ...noticesOf(status) };
  };
  const settings = async () => {
    const ref = { namespace, name: configMapName("main") };
    return JSON.stringify((await world.client.of(configMaps).get(ref, LIMIT))?.data);
  };
  /** Makes the comparison due, and reports for its Job that the members are equal. */
  const compare = async (field?: string) => {
    if (field) await patchStatus({ verification: { [field]: "2020-01-01T00:00:00Z" } });
    const { job = "" } = await until("a run", (one) => verificationOf(one)?.state === "Running");
    const created = await world.client.of(jobs).get({ namespace, name: job }, LIMIT);
    const report = {
      ...{ isComplete: true, phase: "members", tables: 1, comparedTables: 1, omitted: 0 },
      ...{ rows: 1, comparedRows: 1, differences: [], undecided: [], different: [] },
      equal: ["main-0", "main-1"],
    };
    await patchStatus({ verification: { report } });
    await until("the result", (one) => verificationOf(one)?.state === "Equal");
    return JSON.parse(created?.spec.template.spec?.containers[0]?.args?.[2] ?? "{}").scope;
  };

  await world.create(namespace, { members: 2 });
  await patchStatus({ nativeForeignKeys: false });
  world.operator(t);
  await waitFor(
    "Pods",
    LIMIT_MS,
    async () => (await world.list(pods, namespace)).length > 1 || "fewer",
  );
  const report = { applier: "single" as const, mayUseNativeKeys: true };
  const findings = [{ reason: "GeneratedColumnsUnsafe", message: "app.sales.day" }];
  await world.pretendBootstrapped(namespace);
  await world.pretendOnline(namespace, "main-0", { ...report, role: "primary", findings });
  await world.pretendOnline(namespace, "main-1", { ...report, role: "secondary" });
  const first = await until("the due times", (status) => {
    const { generatedDueAt, membersDueAt } = noticesOf(status);
    return generatedDueAt && membersDueAt && status?.onlineMembers === 2;
  });
  t.ok(Date.parse(first.membersDueAt ?? "") > clock.now() + 23 * 3_600_000, "not on the first day");

  t.equal(await compare(), "cascades");
  t.equal(await compare("generatedDueAt"), "generated");
  t.notMatch(await settings(), "nativeForeignKeys");
  t.equal(await compare("membersDueAt"), "all");
  const last = await until("the new default", (status) => status?.nativeForeignKeys);
  t.match(await settings(), "nativeForeignKeys");
  t.match(last, { comparedCascades: "all" });
  t.equal((await world.list(jobs, namespace)).length, 3);

  const body = { spec: { verifySchedule: "never" } };
  await world.client.of(clusters).patch(main, { body }, LIMIT);
  const off = await until("no due time", (status) => !noticesOf(status).membersDueAt);
  t.equal(off.generatedDueAt, undefined);
});
