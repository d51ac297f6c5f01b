// `kubectl mysql move-volumes` deletes only what it has shown, and only while that is safe.

import t from "tap";
import type { Cluster } from "../../../src/api/cluster/cluster.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../src/api/kinds.ts";
import {
  AGENT_REPORT_ANNOTATION,
  MEMBERS_BEFORE_MOVE_ANNOTATION,
  MOVING_VOLUMES_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
} from "../../../src/api/labels.ts";
import * as checks from "../../../src/controllers/cluster/volume-move-checks.ts";
import { type Kubectl, KubectlError } from "../../../src/plugin/kubectl.ts";
import { moveVolumes } from "../../../src/plugin/volumes/move.ts";
import {
  aCluster,
  anOnlinePod,
  bootstrapped,
  liveObjects,
  NOW,
  onEmptyDir,
} from "../controllers/cluster/builders.ts";

const volume = (storageClassName: string) => ({
  storageClassName,
  resources: { requests: { storage: "1Gi" } },
});
const specIn = (name: string) => ({ members: 3, volumeClaimTemplate: { spec: volume(name) } });
const statefulSetIn = (name: string) =>
  liveObjects(aCluster(specIn(name), bootstrapped())).at(-1) as StatefulSet;
const condition = (type: string, status: "True" | "False", reason: string) => ({
  type,
  status,
  reason,
  message: "why",
  lastTransitionTime: "",
});

/** Three healthy members in the class "old". The StatefulSet already has the class "new". */
function aWorld() {
  const ordinals = [0, 1, 2];
  const status = {
    observedGeneration: 2,
    members: 3,
    primary: "main-0",
    instances: ordinals.map((ordinal) => ({
      ...{ name: `main-${ordinal}`, ordinal, state: "Online" as const },
      role: ordinal === 0 ? "primary" as const : "secondary" as const,
    })),
    conditions: [
      condition("Ready", "True", "AllMembersOnline"),
      condition("Applied", "False", "VolumeMovePending"),
      condition("Degraded", "False", "AsExpected"),
    ],
  };
  return {
    cluster: aCluster(specIn("new"), status) as Cluster & { spec: object; status: typeof status },
    statefulSet: statefulSetIn("new"),
    pods: ordinals.map((ordinal) => anOnlinePod(ordinal)),
    claims: ordinals.map((ordinal): PersistentVolumeClaim => ({
      ...{ apiVersion: "v1", kind: "PersistentVolumeClaim" },
      metadata: { name: `data-main-${ordinal}`, namespace: "db" },
      spec: volume("old"),
      status: { phase: "Bound" },
    })),
    announcements: [] as string[],
    contents: "100000\tdata\n",
    /** The result of waiting for the other member's transactions, and the ONLINE members. */
    view: "0\n3\n",
    storageClass: "new\n",
    testExitCode: 0,
    comparison: { text: "Equal\n", code: 0 },
    dryRunError: "Error from server (AlreadyExists): exists",
    hasTerminal: true,
    printed: [] as string[],
    isExecRefused: false,
    afterQuestion: (): unknown => undefined,
    afterQuery: (): unknown => undefined,
  };
}
type World = ReturnType<typeof aWorld>;

/** Runs the command until its first lasting write, and returns that or the error. */
async function firstWrite(change: (world: World) => unknown): Promise<string> {
  const world = aWorld();
  change(world);
  const terminated = { exitCode: world.testExitCode };
  const objects: Record<string, () => unknown> = {
    "mysqlclusters.mysql.oracle.com": () => world.cluster,
    leases: () => ({ items: [] }),
    secret: () => ({ data: { password: btoa("secret") } }),
    pods: () => ({
      items: [{
        spec: {},
        status: { containerStatuses: [{ name: "mysql", state: { terminated } }] },
      }],
    }),
  };
  const run = (args: string[], input = ""): string => {
    const line = args.join(" ");
    if (args.includes("storageclass")) return world.storageClass;
    if (args[0] === "get") {
      return JSON.stringify({ items: [world.statefulSet, ...world.pods, ...world.claims] });
    }
    if (args[0] === "exec" && world.isExecRefused) throw new KubectlError("container not found");
    if (line.includes("du -sk")) return world.contents;
    if (input.includes("WAIT_FOR")) {
      world.afterQuery();
      return world.view;
    }
    if (line.includes("--dry-run=server")) throw new KubectlError(world.dryRunError);
    if (line.startsWith("create --filename")) return '{"metadata":{"name":"test"}}';
    if (line.includes(MOVING_VOLUMES_ANNOTATION)) return String(world.announcements.push(line));
    if (/^exec|dryRun|^delete job|^annotate --overwrite pvc/.test(line)) return "";
    throw new Error(line);
  };
  let now = 0;
  const io = {
    checks,
    kubectl: {
      run,
      get: (kind: string) => structuredClone(objects[kind]?.()),
    } as unknown as Kubectl,
    clock: { now: () => NOW, monotonic: () => now, sleep: async (ms: number) => void (now += ms) },
    progress: () => {},
    print: (text: string) => world.printed.push(text),
    compare: async () => world.comparison,
    confirm: world.hasTerminal ? async () => world.afterQuestion() !== "no" : undefined,
  };
  const result = await moveVolumes(io, "main", { timeout: "5s" }).catch(({ message }) => ({
    text: message,
  }));
  return result.text.replaceAll("\n", " ");
}

const moved = (world: World, ...ordinals: number[]) =>
  ordinals.forEach((ordinal) => world.claims[ordinal]!.spec = volume("new"));
const withStatus = (status: object) => (world: World) =>
  Object.assign(world.cluster.status, status);
const withSpec = (spec: object) => (world: World) => Object.assign(world.cluster.spec, spec);
const withCondition =
  (type: string, status: "True" | "False", reason: string) => ({ cluster }: World) =>
    cluster.status.conditions.unshift(condition(type, status, reason));
const archivedUntil = (latest: string) => (world: World) => {
  withSpec({ archive: { storageProvider: { persistentVolumeClaim: { claimName: "a" } } } })(world);
  withStatus({ recoveryWindow: { latest } })(world);
};
/** Kubernetes has created claims, which these members do not use yet. */
const withoutVolumes = (members: number, more?: (world: World) => unknown) => (world: World) => {
  world.pods = world.pods.slice(0, members).map(onEmptyDir);
  for (const claim of world.claims) Object.assign(claim, { status: { phase: "Pending" } });
  withSpec({ members })(world);
  withStatus({ members })(world);
  more?.(world);
};
const DELETES_LAST = /^delete --raw \S+\/data-main-2 /;

const rows: Record<string, [(world: World) => unknown, RegExp]> = {
  "the last secondary goes first": [() => {}, DELETES_LAST],
  "the StatefulSet goes before any claim": [
    (world) => world.statefulSet = statefulSetIn("old"),
    /^delete --raw \S+\/statefulsets\/main /,
  ],
  "the primary switches over first": [(world) => moved(world, 1, 2), /set-primary=main-1$/],
  "a deleted claim goes before the others": [
    ({ claims }) => claims[1]!.metadata.deletionTimestamp = "now",
    /data-main-1 /,
  ],
  "a claim without a volume needs no healthy group": [(world) => {
    Object.assign(world.claims[1]!, { status: { phase: "Pending" } });
    withCondition("Ready", "False", "PodPending")(world);
  }, /^delete --raw \S+\/data-main-1 /],
  "nothing is left to move": [(world) => moved(world, 0, 1, 2), /all volumes match the spec/],
  "the user says no": [(world) => world.afterQuestion = () => "no", /Nothing was changed/],
  "no terminal": [(world) => world.hasTerminal = false, /^Nothing was changed.*add --yes/],
  "no volumes: only the Pod goes": [withoutVolumes(3), /^create --raw \S+\/main-2\/eviction /],
  "no volumes, and no field": [
    withoutVolumes(3, withSpec({ volumeClaimTemplate: undefined })),
    /add spec.volumeClaimTemplate first/,
  ],
  "no volumes: an unused claim waives no check": [
    withoutVolumes(3, withCondition("Ready", "False", "MemberDown")),
    /Cluster is Ready/,
  ],
  "no volumes, and rows that only one member has": [
    withoutVolumes(3, (world) => world.comparison = { text: "Different\n", code: 1 }),
    /^Different The move needs members with equal data/,
  ],
  "no volumes: a single member first gets two more": [
    withoutVolumes(1),
    /^patch .*before-move":"1"}},"spec":{"members":3}}$/,
  ],
  "the added members go at the end": [(world) => {
    moved(world, 0, 1, 2);
    world.cluster.metadata.annotations = { [MEMBERS_BEFORE_MOVE_ANNOTATION]: "1" };
  }, /^patch .*before-move":null}},"spec":{"members":1}}$/],
  "two members": [withSpec({ members: 2 }), /needs 3 members.*--replicas=3/],
  "a pause": [withSpec({ paused: true }), /spec.paused is set/],
  "an outdated status": [withStatus({ observedGeneration: 1 }), /operator to see the spec/],
  "a scale-down": [withStatus({ members: 5 }), /scaling to finish/],
  "a missing member": [withCondition("Ready", "False", "MemberDown"), /Cluster is Ready/],
  "a manual setting": [withCondition("Applied", "False", "SettingOverridden"), /SettingOverridden/],
  "a degraded Cluster": [withCondition("Degraded", "True", "PeerNotFollowing"), /PeerNotFollowing/],
  "an obstacle to a join": [
    withStatus({ warnings: [{ reason: "RestartObstacle" }] }),
    /RestartObstacle/,
  ],
  "a stopping Pod": [
    ({ pods }) => pods[1]!.metadata.deletionTimestamp = "now",
    /main-1 to be ONLINE/,
  ],
  "a Pod without a report of ONLINE": [
    ({ pods }) => pods[1] = anOnlinePod(1, 3, { state: "Recovering" }),
    /main-1 to be ONLINE/,
  ],
  "an unfit member": [
    ({ pods }) => pods[1] = anOnlinePod(1, 3, { gtidNumbering: "failed" }),
    /main-1 has errant/,
  ],
  "a pending restart": [({ pods, statefulSet }) => {
    const { annotations } = anOnlinePod(1, 3, { pending: ["innodb_page_cleaners"] }).metadata;
    pods[1]!.metadata.annotations = {
      ...statefulSet.spec.template.metadata?.annotations,
      [AGENT_REPORT_ANNOTATION]: annotations![AGENT_REPORT_ANNOTATION]!,
    };
  }, /restart of main-1/],
  "a pending switchover": [
    ({ cluster }) => cluster.metadata.annotations = { [SET_PRIMARY_ANNOTATION]: "main-2" },
    /switchover to main-2/,
  ],
  "an archive that ends before the last join": [
    archivedUntil("2025-12-31T23:59:59Z"),
    /until the archive has/,
  ],
  "an archive that ends after it": [archivedUntil("2026-01-01T00:00:01Z"), DELETES_LAST],
  "a mistyped class": [(world) => world.storageClass = "", /StorageClass new does not exist/],
  "too little room in a small volume": [
    (world) => world.contents = "600000\tdata\n",
    /at least 2Gi/,
  ],
  "a new volume that is nearly full": [(world) => {
    moved(world, 2);
    world.pods[2] = anOnlinePod(2, 3, { findings: [{ reason: "VolumeSpaceLow", message: "" }] });
  }, /volume of main-2 is low on space/],
  "an old volume that is nearly full": [
    ({ pods }) =>
      pods[1] = anOnlinePod(1, 3, { findings: [{ reason: "VolumeSpaceLow", message: "" }] }),
    DELETES_LAST,
  ],
  "too much data": [(world) => world.contents = "700000\tdata\n", /at least 2Gi.*OPTIMIZE TABLE/],
  "too much data is refused without a wait for Ready": [(world) => {
    world.contents = "700000\tdata\n";
    withCondition("Ready", "False", "MemberDown")(world);
  }, /has not finished: the data takes .* No volume is deleted until/],
  "a member that cannot be measured is waited for": [(world) => {
    world.isExecRefused = true;
    withCondition("Ready", "False", "MemberDown")(world);
  }, /within 5s: Waiting until the Cluster is Ready/],
  "a wait quotes only the warning that causes it": [(world) => {
    withCondition("Applied", "False", "SettingOverridden")(world);
    withStatus({ warnings: [{ reason: "SettingOverridden", message: "reset it" }] })(world);
  }, /SettingOverridden: reset it No volume/],
  "data that grows after the question": [
    (world) => world.afterQuestion = () => world.contents = "700000\tdata\n",
    /at least 2Gi/,
  ],
  "a folder that the plan has named": [(world) => world.contents += "/errant/a\n", DELETES_LAST],
  "a folder that appears later": [
    (world) => world.afterQuestion = () => world.contents += "/errant/a\n",
    /did not name main-\d:\/errant\/a/,
  ],
  "a reverted spec": [
    (world) => world.afterQuestion = () => withSpec(specIn("old"))(world),
    /has changed/,
  ],
  "a test volume that cannot be written": [
    (world) => world.testExitCode = 1,
    /the test of a volume/,
  ],
  "a policy against the new Pod": [
    (world) => world.dryRunError = "denied",
    /main-2 would be refused: denied/,
  ],
  "a transaction that only this member has": [
    (world) => world.view = "1\n3\n",
    /main-0 has all transactions of main-2/,
  ],
  "a crash that no status shows yet": [(world) => world.view = "0\n2\n", /sees all members ONLINE/],
  "a Pod that is deleted during the checks": [
    (world) => world.afterQuery = () => world.pods[1]!.metadata.deletionTimestamp = "now",
    /main-1 to be ONLINE/,
  ],
};

for (const [name, [change, expected]] of Object.entries(rows)) {
  t.test(name, async (t) => t.match(await firstWrite(change), expected));
}

t.test("an approved move is announced until the command ends", async (t) => {
  const announced = async (hasTerminal: boolean): Promise<string[]> => {
    let lines: string[] = [];
    await firstWrite((world) => lines = Object.assign(world, { hasTerminal }).announcements);
    return lines.map((line) => line.split(MOVING_VOLUMES_ANNOTATION)[1] ?? "");
  };
  t.strictSame(await announced(true), ["=2026-01-02T03:04:05Z", "-"]);
  t.strictSame(await announced(false), []);
});

t.test("without a terminal, the plan is shown at once, with what the move would wait for", async (t) => {
  const printed: string[] = [];
  const result = await firstWrite((world) => {
    Object.assign(world, { hasTerminal: false, printed });
    withCondition("Ready", "False", "MemberDown")(world);
  });
  t.match(result, /^Nothing was changed.*add --yes/);
  t.match(printed.join(), /^Plan for .*cannot start yet. Waiting until the Cluster is Ready/s);
});
