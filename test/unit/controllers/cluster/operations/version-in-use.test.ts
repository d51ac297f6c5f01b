// The version rules hold whichever of the StatefulSet and the status is lost.

import t from "tap";
import { ACCEPTED_SETTINGS_KEY } from "../../../../../src/api/agent/accepted-settings.ts";
import type { ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import type { PersistentVolumeClaim, Pod } from "../../../../../src/api/kinds.ts";
import {
  NATIVE_FOREIGN_KEYS_ANNOTATION,
  SERVER_IMAGE_ANNOTATION,
  SERVER_VERSION_ANNOTATION,
  UNVERIFIED_SOURCE_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  OPTIONS,
  SETTINGS,
} from "../builders.ts";

type Given = {
  readonly status?: ClusterStatus;
  /** The version of the StatefulSet, and that of the ConfigMap's accepted settings. */
  readonly statefulSet?: string;
  readonly accepted?: string;
  /** The version that each claim records. */
  readonly claims?: readonly (string | undefined)[];
  readonly pods?: readonly Pod[];
  readonly repository?: string;
};

const imageOf = (version: string): string => `${SETTINGS.serverRepository}:${version}`;

function plan(version: string, given: Given) {
  const { accepted, claims = [], pods = [], repository, statefulSet, status } = given;
  const data = {
    [ACCEPTED_SETTINGS_KEY]: JSON.stringify({ version: accepted, userText: "", mysqld: {} }),
  };
  const live = liveObjects(aCluster({ ...DATA_VOLUME, version: statefulSet ?? version }))
    .filter(({ kind }) => kind !== "StatefulSet" || statefulSet !== undefined)
    .map((one) => one.kind === "ConfigMap" && accepted ? { ...one, data } : one);
  const dataClaims = claims.map((recorded, ordinal) => ({
    kind: "PersistentVolumeClaim",
    metadata: {
      name: `data-main-${ordinal}`,
      annotations: {
        [NATIVE_FOREIGN_KEYS_ANNOTATION]: "true",
        [UNVERIFIED_SOURCE_ANNOTATION]: "",
        ...recorded && { [SERVER_VERSION_ANNOTATION]: recorded },
      },
    },
    status: { phase: "Bound" },
  } as unknown as PersistentVolumeClaim));
  const cluster = aCluster({ ...DATA_VOLUME, version, ...repository && { repository } }, status);
  return planCluster(aSnapshot({ cluster, live, dataClaims, pods }), OPTIONS);
}

const [OLDER, SKIPS, UNKNOWN] = [/cannot open data/, /to 8\.4 first/, /unknown until the group/];
const PRIMARY = anOnlinePod(0, 1, { serverVersion: "8.4.13", serverUpdate: 1 });
const PINNED = `${SETTINGS.serverRepository}@sha256:${"0".repeat(64)}`;
const ROWS: Record<string, readonly [wanted: string, Given, runs: string, refusal?: RegExp]> = {
  "a deleted StatefulSet": [
    "8.4.13.1",
    { status: bootstrapped({ image: imageOf("9.7.4.1") }) },
    "9.7.4.1",
    OLDER,
  ],
  "only the claims": ["8.4.13.1", { claims: ["9.7.4-2"] }, "9.7.4-2", OLDER],
  "a skipped series": ["9.7.4.1", { claims: ["8.0.45"] }, "8.0.45", SKIPS],
  "half an upgrade": ["8.4.13.1", { claims: ["9.7.4", "8.4.13.1"] }, "9.7.4", OLDER],
  "a lost status": ["8.4", { statefulSet: "9.7.4", claims: ["9.7.4"] }, "9.7.4", OLDER],
  "an earlier release's claims": ["9.7.4", { claims: [undefined], accepted: "8.0" }, "8.0", SKIPS],
  "a digest of the refused version": ["8.4", { claims: ["9.7"], repository: PINNED }, "9.7", OLDER],
  "an upgrade before the members report": [
    "9.7.4",
    { statefulSet: "8.4.13.1", claims: ["8.4.13.1"], status: bootstrapped() },
    "8.4.13.1",
    UNKNOWN,
  ],
  "an upgrade once there is a primary": [
    "9.7.4",
    { statefulSet: "8.4.13.1", claims: ["8.4.13.1"], pods: [PRIMARY] },
    "9.7.4",
  ],
  "an upgrade of a stopped Cluster": [
    "9.7.4",
    { statefulSet: "8.4", status: bootstrapped({ stopped: "2026-01-01T00:00:00Z" }) },
    "9.7.4",
  ],
  "a security update": ["9.7.4.1", { claims: ["9.7.4"] }, "9.7.4.1"],
  "a Cluster without data": ["8.4", { statefulSet: "9.7.4", claims: [undefined] }, "8.4"],
  "a ConfigMap without claims": ["8.4", { accepted: "9.7.4" }, "8.4"],
  "a record that is no supported version": ["9.7.4", { claims: ["26.10.0.1"] }, "9.7.4"],
};

for (const [name, [wanted, given, runs, refusal]] of Object.entries(ROWS)) {
  t.test(name, async (t) => {
    const { context, refusals = [] } = plan(wanted, given).effective ?? {};
    t.strictSame([context?.serverImage, context?.spec.version], [imageOf(runs), runs]);
    if (refusal === undefined) t.strictSame(refusals, []);
    else t.match(refusals.join(), refusal);
  });
}

t.test("a claim records the tag of a server that has run on it", async (t) => {
  const pods = [anOnlinePod(0), anOnlinePod(1), aPod(2)].map((pod) => {
    const annotations = {
      ...pod.metadata.annotations,
      [SERVER_IMAGE_ANNOTATION]: imageOf("9.7.4.1"),
    };
    return { ...pod, metadata: { ...pod.metadata, annotations } };
  });
  const claims = ["9.7.4.1", "9.7.4", "9.7.4"];
  const { actions } = plan("9.7.4.1", {
    statefulSet: "9.7.4.1",
    status: bootstrapped(),
    claims,
    pods,
  });
  const writes = actions.filter(({ object }) => object.kind === "PersistentVolumeClaim");
  t.strictSame(writes.map(({ body, object }) => [object.metadata.name, body]), [
    ["data-main-1", { metadata: { annotations: { [SERVER_VERSION_ANNOTATION]: "9.7.4.1" } } }],
  ]);
});
