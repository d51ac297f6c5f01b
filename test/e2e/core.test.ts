// The core installation, deploy/core, takes a Cluster through its life without a forbidden request.
// It replaces the test cluster's operator meanwhile, so no other file may run at the same time.

import t, { type Test } from "tap";
import { safety } from "../safety.ts";
import { type Audited, readAuditLog, wasForbidden } from "./audit-log.ts";
import { type Database, manifest, primaryOf, sql, waitUntilRight } from "./database.ts";
import { ROLLED, untilApplied } from "./day-two.ts";
import { killServer, signalServer } from "./faults.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import {
  OPERATOR_NAMESPACE,
  operatorIs,
  removeOperator,
  waitForOperatorRollout,
} from "./operator.ts";

const TIMEOUT_MS = 300_000;
const PODS = ["main-0", "main-1", "main-2"];

t.test("the core installation", async (t) => {
  t.teardown(async () => {
    await removeOperator(OPERATOR_NAMESPACE);
    await operatorIs(true);
  });
  const database = { namespace: await restrictedNamespace(t, "databases"), name: "main" };
  await removeOperator(OPERATOR_NAMESPACE);
  const start = Date.now();
  await kubectl(["apply", "-k", "fixtures/kubernetes/overlay-core"]);
  await waitForOperatorRollout();
  await runLife(t, database);

  const requests = readAuditLog().filter((one) =>
    Date.parse(one.requestReceivedTimestamp) >= start
  );
  for (const account of [`${OPERATOR_NAMESPACE}:mysql-operator`, "databases:main-agent"]) {
    const sent = requests.filter(({ user }) =>
      user.username === `system:serviceaccount:${account}`
    );
    const forbidden = sent.filter((one) => wasForbidden(one) && !isAgentReadingNewPod(one))
      .map(({ requestURI, responseStatus }) => `${requestURI}: ${responseStatus?.message}`);
    t.ok(sent.length > 0, `the audit log has requests of ${account}`);
    t.strictSame([...new Set(forbidden)], [], "none was forbidden");
  }
});

/** In any installation, an agent may see a scale-up before the operator has extended its Role. */
function isAgentReadingNewPod({ requestURI, user, verb }: Audited): boolean {
  return user.username.endsWith("-agent") && verb === "get" && /\/pods\/main-[12]/.test(requestURI);
}

async function runLife(t: Test, database: Database): Promise<void> {
  await apply(manifest(database, { members: 1 }));
  await waitUntilRight(database, 1, TIMEOUT_MS);
  await sql(database, "main-0", "CREATE DATABASE app");
  await sql(database, "main-0", "CREATE TABLE app.steps (name VARCHAR(20) PRIMARY KEY)");
  const writeAfter = async (step: string): Promise<void> => {
    await untilApplied(database, TIMEOUT_MS);
    await sql(database, await primaryOf(database), `INSERT INTO app.steps VALUES ('${step}')`);
  };

  await patchSpec(database, { members: PODS.length });
  await writeAfter("scaling");

  const killed = await primaryOf(database);
  await killServer(database, killed);
  await writeAfter("failover");
  t.not(await primaryOf(database), killed, "a secondary replaces the killed primary");

  await untilApplied(database, TIMEOUT_MS, await ROLLED["kubectl rollout restart"](database));
  await writeAfter("restart");

  // Freezing them first keeps the last server from seeing the others die.
  await Promise.all(PODS.map((pod) => signalServer(database, pod, "STOP")));
  await Promise.all(PODS.map((pod) => killServer(database, pod)));
  await writeAfter("outage");
  t.strictSame(
    await sql(database, await primaryOf(database), "SELECT name FROM app.steps ORDER BY name"),
    ["failover", "outage", "restart", "scaling"],
    safety("the Cluster has the row that it acknowledged after each step"),
  );
}
