// A Cluster that was created when Oracle's repository was the default keeps it under an operator whose default is Docker Hub's.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { type StatefulSet, statefulSets } from "../../src/api/kinds.ts";
import {
  DEFAULT_IMAGE_REPOSITORY,
  ORACLE_IMAGE_REPOSITORY,
} from "../../src/api/cluster/repositories.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(300_000);
const LIMIT_MS = 60_000;

t.test("an existing Cluster keeps its image repository when the default changes", async (t) => {
  const world = await World.start(t, { controllers: false });
  const namespace = await world.namespace("repository");
  const old = { namespace, name: "old" };
  /** Once the operator has reconciled the Cluster's newest spec. */
  async function statefulSetOf(name: string): Promise<StatefulSet | undefined> {
    let found: StatefulSet | undefined;
    await waitFor(`the StatefulSet ${name}`, LIMIT_MS, async () => {
      const { metadata, status } = await world.cluster(namespace, name);
      found = await world.client.of(statefulSets).get({ namespace, name }, LIMIT);
      return found !== undefined && status?.observedGeneration === metadata.generation || "not yet";
    });
    return found;
  }
  const imageOf = async (name: string) =>
    (await statefulSetOf(name))?.spec.template.spec.containers[0]?.image;
  const change = (spec: object) => world.client.of(clusters).patch(old, { body: { spec } }, LIMIT);

  const earlier = world.operator(t, [`--mysql-server-image=${ORACLE_IMAGE_REPOSITORY}`]);
  await world.create(namespace, { version: "9.7.3" }, "old");
  const before = await statefulSetOf("old");
  await earlier.stop();

  await change({ members: 4 });
  world.operator(t);
  t.strictSame((await statefulSetOf("old"))?.spec.template, before?.spec.template, "no restart");
  await change({ version: "9.7.4" });
  t.equal(await imageOf("old"), `${ORACLE_IMAGE_REPOSITORY}:9.7.4`, "after a version change");
  await world.client.of(statefulSets).delete(old, {}, LIMIT);
  t.equal(
    await imageOf("old"),
    `${ORACLE_IMAGE_REPOSITORY}:9.7.4`,
    "after the StatefulSet was deleted",
  );
  await world.create(namespace, { version: "9.7.4" }, "new");
  t.equal(await imageOf("new"), `${DEFAULT_IMAGE_REPOSITORY}:9.7.4`, "a new Cluster");
});
