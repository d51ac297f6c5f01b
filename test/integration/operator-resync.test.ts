// Secrets are not watched, so only the periodic reconcile notices that one was deleted.

import t from "tap";
import { pods, secrets, services } from "../../src/api/kinds.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const PERIOD_MS = 15_000;
t.setTimeout(300_000);

t.test("a deleted Secret is noticed within one resync period", { timeout: 300_000 }, async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("resync");
  const { lines } = world.operator(t, [`--min-resync-period=${PERIOD_MS / 1000}s`]);
  await world.create(namespace, { members: 1 });
  await waitFor(
    "the Pod",
    60_000,
    async () => (await world.list(pods, namespace)).length === 1 || "none",
  );
  await world.pretendBootstrapped(namespace);
  await world.pretendOnline(namespace, "main-0", { role: "primary" });
  await world.untilCondition(namespace, "Ready", "True AllMembersOnline");
  const periodic = () =>
    lines.filter(({ msg, reason }) => msg === "reconcile started" && reason === "due").length;
  const before = periodic();
  await waitFor(
    "two periodic reconciles",
    60_000,
    async () => periodic() >= before + 2 || `${periodic() - before}`,
  );

  // A write reads the Secrets again, so the next periodic reconcile finds them in the cache.
  const service = { namespace, name: "main-replicas" };
  await world.client.of(services).delete(service, {}, LIMIT);
  await waitFor(
    "the recreated Service",
    60_000,
    async () => !!await world.client.of(services).get(service, LIMIT) || "missing",
  );
  await world.client.of(secrets).delete({ namespace, name: "main-root-password" }, {}, LIMIT);
  const deletedAt = Date.now();
  await world.untilCondition(namespace, "Ready", "False ReferenceMissing");
  t.ok(Date.now() - deletedAt < 1.6 * PERIOD_MS, `it took ${Date.now() - deletedAt} ms`);
});
