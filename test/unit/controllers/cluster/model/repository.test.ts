// Which repository a Cluster's server image comes from, when the default is not the one that the Cluster was created with.

import { readFileSync } from "node:fs";
import t from "tap";
import { type Cluster, parseClusterSpec } from "../../../../../src/api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import {
  DEFAULT_IMAGE_REPOSITORY,
  ORACLE_IMAGE_REPOSITORY,
} from "../../../../../src/api/cluster/repositories.ts";
import { computeEffectiveSpec } from "../../../../../src/controllers/cluster/operations/effective-spec.ts";
import { aCluster, aSnapshot, liveObjects, SETTINGS } from "../builders.ts";

const [HUB, ORACLE] = [DEFAULT_IMAGE_REPOSITORY, ORACLE_IMAGE_REPOSITORY];
const MIRRORED = "mirror.example:5000/oracle/mysql/community-server";

type Situation = {
  readonly spec?: Cluster["spec"];
  readonly flag?: string;
  /** The repositories in the StatefulSet, the status and the Pods. */
  readonly statefulSet?: string;
  /** What admission has made of the StatefulSet's container image. */
  readonly admitted?: string;
  readonly status?: string;
  readonly pod?: string;
};

function statefulSetOf(repository: string): StatefulSet {
  const objects = liveObjects(aCluster({ repository, version: "9.7.4" }));
  return objects.find(({ kind }) => kind === "StatefulSet") as StatefulSet;
}

function imageFor({ admitted, flag, pod, spec, statefulSet, status }: Situation): string {
  const known = status === undefined ? undefined : { image: `${status}:9.7.4` };
  const cluster = aCluster({ version: "9.7.4", ...spec }, known);
  const parsed = parseClusterSpec(cluster.spec);
  if (!parsed.ok) throw new Error("the spec of this row is invalid");
  const pods = (pod === undefined ? [] : [pod]).map((repository): Pod => ({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: "main-0" },
    spec: statefulSetOf(repository).spec.template.spec,
  }));
  const live = statefulSet === undefined ? [] : [statefulSetOf(statefulSet)];
  const [server] = live[0]?.spec.template.spec.containers ?? [];
  if (server !== undefined && admitted !== undefined) server.image = admitted;
  const settings = { ...SETTINGS, serverRepository: flag ?? HUB, hasDefaultRepository: !flag };
  return computeEffectiveSpec(aSnapshot({ cluster, live, pods }), parsed.spec, settings).context
    .serverImage;
}

const OLD = { statefulSet: ORACLE, status: ORACLE, pod: ORACLE };
const ROWS: readonly (readonly [string, Situation, string])[] = [
  ["a new Cluster", {}, "docker.io/library/mysql:9.7.4"],
  ["a Cluster created with the earlier default", OLD, `${ORACLE}:9.7.4`],
  ["its version changes", { ...OLD, spec: { version: "9.7.5" } }, `${ORACLE}:9.7.5`],
  ["it is stopped", { statefulSet: ORACLE, spec: { stopped: true } }, `${ORACLE}:9.7.4`],
  ["its StatefulSet was deleted", { status: ORACLE }, `${ORACLE}:9.7.4`],
  ["only orphaned Pods are left", { pod: ORACLE }, `${ORACLE}:9.7.4`],
  ["admission has rewritten its registry", { statefulSet: MIRRORED }, `${ORACLE}:9.7.4`],
  [
    "admission has added a digest",
    { statefulSet: `${ORACLE}@sha256:${"0".repeat(64)}` },
    `${ORACLE}:9.7.4`,
  ],
  [
    "admission has renamed it",
    { statefulSet: ORACLE, admitted: "a.example/b:1" },
    `${ORACLE}:9.7.4`,
  ],
  ["it is moved by spec.repository", { ...OLD, spec: { repository: HUB } }, `${HUB}:9.7.4`],
  ["that field is removed during the move", { ...OLD, statefulSet: HUB }, `${HUB}:9.7.4`],
  ["it is moved by the flag", { ...OLD, flag: "a.example/b" }, "a.example/b:9.7.4"],
  ["the flag names the default", { ...OLD, flag: HUB }, `${HUB}:9.7.4`],
  ["spec.repository wins over the flag", { flag: HUB, spec: { repository: "c/d" } }, "c/d:9.7.4"],
  [
    "a custom repository is removed from the spec",
    { statefulSet: "c/d", status: "c/d" },
    `${HUB}:9.7.4`,
  ],
];

for (const [name, situation, image] of ROWS) {
  t.test(`server repository: ${name}`, async (t) => t.equal(imageFor(situation), image));
}

t.test("the image is built from the default repository", async (t) => {
  const dockerfile = readFileSync(
    new URL("../../../../../deploy/Dockerfile", import.meta.url),
    "utf8",
  );
  t.match(dockerfile, `\nARG MYSQL_IMAGE=${HUB}:`);
});
