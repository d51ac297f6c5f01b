// Marker values in keys and rows reach no Kubernetes object and no log, whichever error quotes
// them. The test runs the comparison in place of its Job. contract/row-values covers the other Jobs.

import t from "tap";
import { verificationOf } from "../../src/api/cluster/verification.ts";
import { clusters, users } from "../../src/api/group.ts";
import { configMaps, events, jobs, pods } from "../../src/api/kinds.ts";
import { VERIFY_ANNOTATION } from "../../src/api/labels.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { createLogger } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import { leases, type ResourceType } from "../../src/kube/resource.ts";
import { Findings } from "../../src/verify/findings.ts";
import { accessTo, linesOf, verify } from "../contract/verify-stage.ts";
import {
  FORM_MS,
  HEAL_MS,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
} from "./agent-cluster.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const timeout = 900_000;
t.setTimeout(timeout);

const namespace = "values";
const ref = { namespace, name: "main" };
const port = 15_941;
/** The agents share this process, so the search must leave them time. */
const POLL_MS = 2_000;
const MARKERS = /planted|424242424/g;
const KINDS: ResourceType<KubeObject>[] = [clusters, users, pods, events, jobs, configMaps, leases];

const plant = (member: Instance, ...statements: string[]): Promise<void> =>
  member.session([
    "SET sql_log_bin = 0, GLOBAL super_read_only = OFF",
    ...statements,
    "SET GLOBAL super_read_only = ON",
  ]);

t.test("no value of a row is published", { timeout }, async (t) => {
  const world = await World.start(t);
  const operator = world.operator(t);
  // There is no kubelet, and the operator ignores the report of an agent that is not running.
  const prepare = ({ pod }: Instance) =>
    world.pretendOnline(namespace, pod, { state: "Starting", quorum: false, hasData: false });
  const instances = await startInstances(t, world, { namespace, members: 3, port, prepare });
  const [primary, second, third] = instances as [Instance, Instance, Instance];
  const api = world.client.of(clusters);
  const jobLog: string[] = [];
  const leaks = new Set<string>();

  /** Waits until `pattern` shows that the error is published. Every poll looks for the markers. */
  const untilPublished = (place: string, pattern: RegExp) =>
    waitFor(`${place} has ${pattern}`, 2 * HEAL_MS, async () => {
      const places: Record<string, unknown> = {
        "operator's log": operator.lines,
        "agents' logs": instances.map(({ lines }) => lines),
        "mysqld's logs": instances.map(({ serverLog }) => serverLog),
        "Job's log": jobLog,
      };
      for (const kind of KINDS) places[kind.kind] = await world.list(kind, namespace);
      for (const [name, content] of Object.entries(places)) {
        const text = JSON.stringify(content);
        for (const { index } of text.matchAll(MARKERS)) {
          leaks.add(`${name}: ${text.slice(index - 30, index + 10)}`);
        }
      }
      const text = JSON.stringify(places[place]);
      return pattern.test(text) || text.slice(-4000);
    }, POLL_MS);

  await untilHealthy(world, namespace, 2 * FORM_MS);
  await untilIdle(world, namespace);
  await primary.session([
    "CREATE DATABASE app",
    "CREATE TABLE app.tokens (token VARCHAR(20) PRIMARY KEY)",
    "CREATE TABLE app.cards (id INT PRIMARY KEY, holder VARCHAR(20))",
    "INSERT INTO app.tokens VALUES ('planted-1')",
    "INSERT INTO app.cards VALUES (1, 'planted-2')",
  ]);
  await untilApplied(primary, instances);

  // A scheduled event fails.
  await primary.sql(
    "CREATE EVENT app.again ON SCHEDULE AT NOW() DO INSERT INTO app.tokens SELECT * FROM app.tokens",
  );
  await untilPublished("mysqld's logs", /Event Scheduler: \[root@[^\]]*\]\[app.again\]/);

  // A User's init SQL fails.
  const script = { "init.sql": "INSERT INTO app.tokens SELECT * FROM app.tokens;" };
  const metadata = { namespace, name: "init" };
  await world.client.of(configMaps)
    .create({ apiVersion: "v1", kind: "ConfigMap", metadata, data: script }, LIMIT);
  const spec = {
    cluster: { name: "main" },
    grants: [{ database: "app", access: "Owner" as const }],
    initSql: { configMap: "init" },
  };
  await world.client.of(users)
    .create({ apiVersion: "mysql.oracle.com/v1alpha1", kind: "User", metadata, spec }, LIMIT);
  await untilPublished("User", /Duplicate entry .{1,30} for key 'tokens.PRIMARY'/);

  // A comparison finds a text key and an integer key.
  await plant(second, "INSERT INTO app.tokens VALUES ('planted-3')");
  await plant(third, "INSERT INTO app.cards VALUES (424242424, 'planted-2')");
  await api.patch(
    ref,
    { body: { metadata: { annotations: { [VERIFY_ANNOTATION]: "1" } } } },
    LIMIT,
  );
  await untilPublished("Cluster", /"state":"Running"/);
  const root = { user: "root", password: new Secret(PASSWORDS.root) };
  const members = new Map(
    instances.map(({ host, pod }, at) => [pod, accessTo({ host, port: port + at }, root)]),
  );
  const write = (line: string): void => void jobLog.push(line);
  const log = createLogger({ level: "debug", format: "json", clock, write });
  const findings = new Findings(log);
  t.strictSame(linesOf(await verify([], { members, findings, log })), [
    'main-1 table app.tokens: rows differ: token = "planted-3"',
    "main-2 table app.cards: rows differ: id = 424242424",
  ], "root can read the keys");
  const body = { status: { verification: { report: findings.report } } };
  await api.patch(ref, { subresource: "status", body }, LIMIT);
  await untilPublished("Cluster", /"state":"Different"/);
  t.equal(verificationOf((await world.cluster(namespace)).status)?.report?.differences.length, 2);

  // One applier fails at a row, and the other at a statement.
  await primary.sql("INSERT INTO app.tokens VALUES ('planted-3')");
  await primary.sql("ALTER TABLE app.cards ADD UNIQUE (holder)");
  for (const key of ["tokens.PRIMARY", "cards.holder"]) {
    const error = RegExp(`Duplicate entry .{1,30} for key '${key}'`);
    for (const place of ["Pod", "Cluster", "Event"]) await untilPublished(place, error);
  }
  await untilPublished("Cluster", /("waiting":"Diverged".*){2}/);
  await untilPublished("mysqld's logs", /on table app.tokens; Duplicate entry.*MY-001062/);

  t.strictSame([...leaks], []);

  await t.test("the values that release 0.6.0 has stored disappear", async () => {
    const { status } = await world.cluster(namespace);
    const differences = findings.report.differences
      .map((one) => ({ ...one, keys: undefined, detail: "rows differ: id = 424242424" }));
    const message = "the applier stopped with Duplicate entry 'planted-3' for key 'k'. Restart it";
    const stored = {
      verification: { report: { ...findings.report, differences } },
      history: status?.history?.map((one) => ({ ...one, message })),
    };
    await api.patch(ref, { subresource: "status", body: { status: stored } }, LIMIT);
    await waitFor("a status without markers", HEAL_MS, async () => {
      const text = JSON.stringify((await world.cluster(namespace)).status);
      return text.includes("[hidden] for key 'k'. Restart it") && !text.match(MARKERS) || text;
    });
  });
});
