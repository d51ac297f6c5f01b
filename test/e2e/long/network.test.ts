// The status names the cause of a broken network within 90 s, and says nothing of the kind while a
// Cluster is created, restarted or scaled down on a healthy one.

import t, { type Test } from "tap";
import type { ClusterStatus } from "../../../src/api/cluster/cluster.ts";
import { SET_PRIMARY_ANNOTATION } from "../../../src/api/labels.ts";
import {
  condition,
  type Database,
  getCluster,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "../database.ts";
import { ROLLED, untilApplied } from "../day-two.ts";
import { killServer, nodeOf } from "../faults.ts";
import { apply, cluster, kubectl, kubectlJson, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import {
  blockApiServer,
  blockMysqlPort,
  dropLargePackets,
  loseDnsQueries,
  type Undo,
} from "../network-faults.ts";
import { runPlugin } from "../run-plugin.ts";
import { expectWithin, waitFor } from "../wait.ts";

const DIAGNOSIS_MS = 90_000;
const HEALING_MS = 300_000;
const NETWORK_REASONS = ["MemberUnreachable", "NoReport", "DnsUnavailable", "ActionFailing"];

/** Patterns for "STATUS REASON: MESSAGE", by condition type. */
type Expected = Readonly<Record<string, RegExp>>;

t.test("a healthy creation, rolling restart and scale-down raise no network warning", async (t) => {
  const database = await create(t, "network-healthy", 3);
  await waitUntilRight(database, 3, HEALING_MS);
  await untilApplied(database, 600_000, await ROLLED["kubectl rollout restart"](database));
  await patchSpec(database, { members: 1 });
  await waitUntilRight(database, 1, HEALING_MS);
  type Events = { items: { reason: string; message: string }[] };
  const { items } = await kubectlJson<Events>(["-n", database.namespace, "get", "events"]);
  t.ok(items.some(({ reason }) => reason === "MemberRestarted"));
  t.strictSame(items.filter(({ reason }) => NETWORK_REASONS.includes(reason)), []);

  await during(t, database, 1, blockApiServer(database, "main-0"), async () => {
    await killServer(database, "main-0");
    await expectStatus(t, database, "the only agent cannot reach the API server", {
      Ready: /^False NoReport: .*agent of main-0 cannot reach the API server.*NetworkPolicies/,
    });
  });
});

t.test("each fault is named", async (t) => {
  const undoDns = await loseDnsQueries({ namespace: "network" }, 100);
  t.teardown(undoDns);
  const database = await create(t, "network", 2);
  const noDns = { Degraded: /DNS does not resolve main-primary.*DNS Pods.*cluster domain/ };
  await expectStatus(t, database, "no DNS during the creation", noDns);
  await waitUntilRight(database, 2, HEALING_MS);
  for (const target of [[], ["--member", "main-1"]]) {
    const args = ["connect", database.name, ...target, "-e", "SELECT 6 * 7"];
    t.match(await runPlugin(database.namespace, args), { stdout: /^42$/m }, "connect needs no DNS");
  }

  await during(t, database, 3, dropLargePackets(database, "main-2"), async () => {
    await during(t, database, undefined, blockMysqlPort(database, "main-2"), async () => {
      await patchSpec(database, { members: 3 });
      await expectStatus(t, database, "a new member's port is blocked", {
        Ready: /^False MemberUnreachable: .*step "connection"[^.]*reach main-2.*NetworkPolicies/,
        Degraded: /^True MemberUnreachable: .*Only connections of main-2 fail/,
      });
    });
    await expectStatus(t, database, "a new member has a wrong MTU", {
      Degraded: /^True MemberUnreachable: [^"]* at the step "handshake".*MTU.*Only .* of main-2/,
    });
  });

  await killServer(database, await primaryOf(database));
  await expectStatus(t, database, "no DNS after a crash", { Ready: /^False/, ...noDns });
  await waitUntilRight(database, 3, HEALING_MS);
  await undoDns();
  await waitUntilQuiet(database);

  const [secondary = ""] = await secondariesOf(database);
  await during(t, database, 3, blockMysqlPort(database, secondary), async () => {
    await killServer(database, secondary);
    await expectStatus(t, database, "a restarted member's port is blocked", {
      Degraded: new RegExp(`^True .*step "connection"[^.]*reach ${secondary}.*NetworkPolicies`),
    });
    await waitFor("the join's last error", HEALING_MS, async () => {
      const message = describeWarnings(await getCluster(database));
      return /cannot join the group. The last error/.test(message) || message;
    });
    const log = await kubectl(["-n", database.namespace, "logs", secondary, "-c", "agent"]);
    t.equal(log.match(/the join is stuck/g)?.length, 1, "the stuck join is logged once");
  });

  await during(t, database, 3, blockApiServer(database, secondary), async () => {
    await expectStatus(t, database, "an idle member's agent cannot reach the API server", {
      Ready: new RegExp(`^False NoReport: .*agent of ${secondary} cannot reach the API server`),
    });
    await promoteByHand(database, secondary);
    await waitFor("another member takes over", DIAGNOSIS_MS, async () => {
      const [isReadOnly] = await sql(database, secondary, "SELECT @@super_read_only");
      return isReadOnly === "1" || "it is still the primary";
    });
    await expectStatus(t, database, "that member was made the primary", {
      Available: new RegExp(`^True PrimaryOnline: (?!${secondary})`),
    });
  });

  await during(t, database, 3, blockApiServer(database, "main-0", "main-1", "main-2"), async () => {
    await promoteByHand(database, secondary);
    await expectStatus(t, database, "a switchover by hand that no agent can report", {
      Ready: /^False NoReport: .*cannot reach the API server/,
      Available: /^False/,
    });
  });

  const stranded = await primaryOf(database);
  await during(t, database, 3, cutNodeFromApiServer(database, stranded), async () => {
    await expectStatus(t, database, "the primary's node cannot reach the API server", {
      Ready: new RegExp(`^False NoReport: .*${stranded} is ONLINE in the group, but its node`),
      Available: new RegExp(`^True PrimaryOnline: (?!${stranded})`),
    });
  });

  await during(t, database, 3, breakWebhook(database, ["pods"]), async () => {
    const old = await primaryOf(database);
    await killServer(database, old);
    await expectStatus(t, database, "a webhook for Pods is down", {
      Ready: /^False NoReport: .*refuses updates of the Pods.*failed calling webhook.*exempt/,
      Available: new RegExp(`^True PrimaryOnline: (?!${old})`),
    });
  });

  await during(t, database, 3, breakWebhook(database, ["pods", "services"]), async () => {
    const [target] = await secondariesOf(database);
    const annotate = ["-n", database.namespace, "annotate", "mysqlcluster", database.name];
    await kubectl([...annotate, `${SET_PRIMARY_ANNOTATION}=${target}`]);
    await waitFor("the switchover waits", DIAGNOSIS_MS, async () => {
      const warnings = JSON.stringify((await getCluster(database)).status);
      return /refuses to move the Service main-primary.*failed calling webhook/.test(warnings) ||
        warnings;
    });
    t.not(await primaryOf(database), target, "no switchover without the Service");
    await kubectl([...annotate, `${SET_PRIMARY_ANNOTATION}-`]);
    await killServer(database, await primaryOf(database));
    await expectStatus(t, database, "a webhook for Pods and Services is down", {
      Ready: /^False .*failed calling webhook.*exempt/,
      Available: /^False NoPrimary: .*refuses to point the primary Service/,
    });
  });
  await waitUntilQuiet(database);
});

async function create(t: Test, name: string, members: number): Promise<Database> {
  const database = { namespace: await restrictedNamespace(t, name), name: "main" };
  await apply(manifest(database, { members }));
  return database;
}

/** Ends the fault after `check`, and then waits for that many members. */
async function during(
  t: Test,
  database: Database,
  members: number | undefined,
  fault: Promise<Undo>,
  check: () => Promise<void>,
): Promise<void> {
  const undo = await fault;
  await check().finally(undo);
  if (members === undefined) return;
  const start = Date.now();
  await waitUntilRight(database, members, HEALING_MS);
  t.comment(`healthy ${Math.round((Date.now() - start) / 1000)} s after the fault's end`);
}

async function expectStatus(t: Test, database: Database, fault: string, expected: Expected) {
  const start = Date.now();
  let lines: string[] = [];
  await expectWithin(fault, DIAGNOSIS_MS, async () => {
    const object = await getCluster(database);
    lines = Object.keys(expected).map((type) => {
      const { message, reason, status } = condition(object, type) ?? {};
      return `${status} ${reason}: ${message}. ${describeWarnings(object)}`;
    });
    return Object.values(expected).every((pattern, n) => pattern.test(lines[n] ?? "")) ||
      lines.join("\n");
  });
  t.notMatch(lines.join(), /Bring /, `${fault}: named after ${(Date.now() - start) / 1000} s`);
  t.comment(lines.join("\n"));
}

function waitUntilQuiet(database: Database): Promise<void> {
  return waitFor("no network warning", 60_000, async () => {
    const { refusedReports = {}, warnings = [] } = (await getCluster(database))
      .status as ClusterStatus;
    const left = warnings.filter(({ reason }) => NETWORK_REASONS.includes(reason));
    return left.length + Object.keys(refusedReports).length === 0 ||
      JSON.stringify([left, refusedReports]);
  });
}

async function promoteByHand(database: Database, pod: string): Promise<void> {
  const [uuid] = await sql(database, pod, "SELECT @@server_uuid");
  await sql(database, pod, `SELECT group_replication_set_as_primary('${uuid}')`);
}

async function cutNodeFromApiServer(database: Database, pod: string): Promise<Undo> {
  await cluster(["cut", await nodeOf(database, pod), "api"]);
  return async () => void await cluster(["heal"]);
}

/** Registers a webhook that fails closed, and whose Service does not exist. */
async function breakWebhook({ namespace }: Database, resources: string[]): Promise<Undo> {
  const kind = "ValidatingWebhookConfiguration";
  await apply({
    apiVersion: "admissionregistration.k8s.io/v1",
    kind,
    metadata: { name: namespace },
    webhooks: [{
      name: "policy.example.com",
      admissionReviewVersions: ["v1"],
      sideEffects: "None",
      failurePolicy: "Fail",
      clientConfig: { service: { namespace, name: "policy-engine" } },
      namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
      rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["UPDATE"], resources }],
    }],
  });
  const probe = ["-n", namespace, "annotate", "pod", "main-0", "probe=1", "--dry-run=server"];
  await waitFor(
    "the webhook in effect",
    30_000,
    () => kubectl(probe).then(() => "the update is admitted", () => true as const),
  );
  return async () => void await kubectl(["delete", kind, namespace]);
}

function describeWarnings({ status = {} }: { status?: object }): string {
  return ((status as ClusterStatus).warnings ?? []).map(({ message }) => message).join(". ");
}
