// Pure: the batches of the suite `full`, and the changes that make CI run each of their steps.

import { DENO, FAST_TLS, OLDEST_NODE } from "./test-runtimes.ts";
import {
  ALL_IMAGES,
  type Batch,
  DEFAULT_AGENTS,
  DEFAULT_CONTRACTS,
  DEFAULT_OPERATOR,
  e2e,
  LONGEST_CLIENT,
  PARALLEL_E2E,
  seeded,
  SERIAL_E2E,
  SERVERS,
  type Trigger,
  UNIT,
  WAITING,
} from "./test-steps.ts";

/** Tests of the Kubernetes client and the controller runtime, which run on every runtime. */
const CLIENT = "contract/{kube,runtime}-*";
/** This test allows 2 s to reconnect, so it must not run while other files start API servers. */
const SILENCE = "contract/kube-silence-real";
const WITHOUT_MYSQLD = [
  CLIENT,
  "contract/{crd,crd-name,chart,manual,alerts,argocd-health,exit,compile-cache,workflows}",
  "contract/plugin-terminal",
];
const SHELL = "contract/mysqlsh-*";
/** These need much CPU, and would make the files beside them time out. */
const UNDO = "contract/undo-*";
const SNAPSHOTS = "contract/snapshots*";
const COPIES = "contract/{copy*,dump*,backup*,archive-*,replay-*,source-*,object-store}";
const AGENTS = "integration/{agent,agent-*}";
/** This starts nodes, beside which other files' groups do not form in time. */
const CLUSTER_SCRIPT = "integration/cluster-script";
const HEALING_AGENTS = [
  "integration/agent",
  "integration/agent-{applier-error,outage,faults,repair*,switchover*,tie}",
];
const STANDBY_AGENTS = "integration/agent-{replica*,migration,cutover,copy}";
/** These assert time limits, or that no warning appears, which other files' load would break. */
const TIMED_AGENTS = ["integration/agent-damage", "integration/agent-{slow-writes,take-over}"];
const MEMBERSHIP_AGENTS = [
  "integration/agent-{certificates,reads,lag,blocking-clients,drift,topologies,scale-down}",
];
/** Three files already keep two cores busy. */
const AGENT_STEP = { ...SERVERS, jobs: 3, runtime: FAST_TLS, limitSeconds: 1500 };
/** These need MutatingAdmissionPolicy, which the Kubernetes of conda-forge lacks. */
const ADMISSION = "integration/operator-{admission,agent-permissions}";

// The source files of each subject.
const CLIENT_CODE = "src/{kube,runtime,access}/**";
const BACKUP_CODE = "src/**/{backup,restore,schedule,archive,jobs,objectstore}/**";
const AGENT_CODE = "src/{agent,api/agent,commands/agent}/**";
const HEALING_CODE = "src/agent/{act,decide,observe}/**";
const OPERATIONS_CODE = "src/controllers/cluster/operations/**";
const MANIFESTS = "deploy/{operator,everywhere,namespaced,install,minimal,core}/**";

const on = (minutes: number, ...paths: string[]): Trigger => ({ minutes, paths });
const onlyOn = (minutes: number, ...paths: string[]): Trigger => ({
  ...on(minutes, ...paths),
  isOnlyOnChange: true,
});

export const FULL_SUITE: readonly Omit<Batch, "suite">[] = [
  { level: "oldest", steps: [{ ...UNIT, runtime: OLDEST_NODE }] },
  { level: "model", steps: [seeded("model", 2000)] },
  { level: "simulation", steps: [seeded("simulation", 1000)] },
  {
    level: "crds",
    needs: "servers",
    steps: [
      {
        command: ["sh", "-c", "fixtures/crd-versions/check.sh deploy/crds/mysql*.yaml"],
        trigger: onlyOn(10, "deploy/crds/**", "fixtures/crd-versions/**"),
      },
      // This covers the newest Kubernetes. The default suite may run it on an older one.
      { files: ["contract/crd"] },
    ],
  },
  {
    level: "contract",
    part: "without-mysqld",
    needs: "servers",
    steps: [
      {
        jobs: 3,
        files: WITHOUT_MYSQLD,
        except: [SILENCE, DEFAULT_CONTRACTS],
        trigger: on(4, CLIENT_CODE, "deploy/**", ".github/**"),
      },
      { files: [SILENCE], trigger: onlyOn(1, "src/kube/**") },
    ],
  },
  {
    level: "contract",
    part: "mysqld",
    needs: "servers",
    steps: [
      {
        ...WAITING,
        files: ["contract/{copy,dump-*,backup-kills}", COPIES],
        trigger: on(12, BACKUP_CODE, "src/**/{dump,migration}/**"),
      },
      {
        ...WAITING,
        files: ["contract/mysql-{offline,fixed-settings}", "contract/*"],
        except: [...WITHOUT_MYSQLD, SHELL, UNDO, SNAPSHOTS, COPIES, DEFAULT_CONTRACTS],
        trigger: on(12, "src/mysql/**", "src/agent/tasks/**", "src/verify/**"),
      },
      {
        runtime: FAST_TLS,
        jobs: 2,
        limitSeconds: 1800,
        files: [UNDO],
        trigger: on(9, "src/**/{undo,binlog}/**"),
      },
      {
        runtime: FAST_TLS,
        jobs: 2,
        limitSeconds: 1800,
        files: [SNAPSHOTS],
        trigger: on(10, "src/**/volume-snapshot/**", "src/backup/archive/replay.ts"),
      },
    ],
  },
  {
    level: "contract",
    part: "shell",
    needs: "servers",
    steps: [{
      ...WAITING,
      files: [SHELL],
      trigger: onlyOn(5, "src/mysql/shell/**", "fixtures/{mysqlsh,transcripts}/**"),
    }],
  },
  {
    level: "runtimes",
    needs: "servers",
    steps: [OLDEST_NODE, DENO].flatMap((runtime) => [
      { runtime, jobs: 2, files: [CLIENT], except: [LONGEST_CLIENT, SILENCE] },
      { runtime, files: [SILENCE] },
    ]),
  },
  {
    level: "integration",
    needs: "servers",
    steps: [
      {
        ...AGENT_STEP,
        files: HEALING_AGENTS,
        trigger: on(20, HEALING_CODE, "src/mysql/{replication,shell}/**"),
      },
      {
        ...AGENT_STEP,
        files: [STANDBY_AGENTS],
        trigger: on(13, "src/**/{standby,migration}/**"),
      },
      { ...AGENT_STEP, files: MEMBERSHIP_AGENTS, trigger: on(18, AGENT_CODE) },
      {
        ...AGENT_STEP,
        files: [AGENTS],
        except: [
          DEFAULT_AGENTS,
          STANDBY_AGENTS,
          ...HEALING_AGENTS,
          ...MEMBERSHIP_AGENTS,
          ...TIMED_AGENTS,
        ],
        trigger: on(18, AGENT_CODE),
      },
      { ...AGENT_STEP, files: [CLUSTER_SCRIPT], trigger: onlyOn(5, "fixtures/kubernetes/**") },
      ...TIMED_AGENTS.map((glob) => ({
        ...AGENT_STEP,
        jobs: 1,
        files: [glob],
        trigger: on(10, HEALING_CODE),
      })),
    ],
  },
  {
    level: "operator",
    needs: "servers",
    steps: [{
      ...SERVERS,
      jobs: 2,
      files: ["integration/*"],
      except: [AGENTS, CLUSTER_SCRIPT, DEFAULT_OPERATOR, ADMISSION],
      trigger: on(18, "src/{controllers,api,commands}/**", MANIFESTS, "scripts/install.sh"),
    }],
  },
  {
    level: "operator",
    part: "admission",
    needs: "servers",
    kubernetes: "source",
    steps: [{
      ...SERVERS,
      jobs: 2,
      files: [ADMISSION],
      // Compiling Kubernetes takes 15 of the minutes.
      trigger: on(18, "deploy/operator/{agents,snapshots}.yaml", "fixtures/kubernetes/go.mod"),
    }],
  },
  {
    level: "e2e",
    part: "features",
    needs: "cluster",
    images: ["exporter"],
    steps: [
      {
        ...PARALLEL_E2E,
        files: e2e(
          "applications",
          "topologies",
          "corrected-config",
          "volumes",
          "startup-failures",
          "name-collisions",
          "job-evictions",
          "secrets",
        ),
        trigger: on(15, "src/controllers/cluster/**", "src/**/applications/**"),
      },
      // These come later, because `disk` cordons nodes.
      {
        ...PARALLEL_E2E,
        files: e2e("history", "disk", "pause", "maintenance"),
        trigger: on(15, BACKUP_CODE, OPERATIONS_CODE, "test/e2e/history/**"),
      },
      // These assert time limits, which other files' load would break.
      {
        ...SERIAL_E2E,
        files: e2e("certificates", "backup"),
        trigger: on(13, BACKUP_CODE, "src/**/{pki,authority,accounts}/**"),
      },
      { ...SERIAL_E2E, files: e2e("changes", "quota"), trigger: on(12, OPERATIONS_CODE) },
      // This holds the cuts of the default VolumeSnapshotClass.
      {
        ...SERIAL_E2E,
        files: e2e("snapshots"),
        trigger: on(14, "src/**/{volume-snapshot/*,*-snapshot.ts,seeding.ts}"),
      },
      // This reads the audit log, in which all the steps above together use every permission.
      { ...SERIAL_E2E, files: e2e("rbac") },
    ],
  },
  {
    level: "e2e",
    part: "faults",
    needs: "cluster",
    steps: [
      {
        ...SERIAL_E2E,
        files: e2e("network-faults", "expelled-primary", "hung-agent"),
        trigger: on(12, HEALING_CODE, "src/agent/{publish,tasks/network}/**"),
      },
      {
        ...SERIAL_E2E,
        files: e2e("api-down", "lost-connections", "chaos"),
        trigger: on(15, HEALING_CODE, "scripts/chaos/**", "test/e2e/careless/**"),
      },
      {
        ...SERIAL_E2E,
        files: e2e("recovery-plans", "lag", "memory"),
        trigger: on(15, "src/agent/decide/**", "src/mysql/{clients,config}/**"),
      },
    ],
  },
  {
    level: "e2e",
    part: "commands",
    needs: "cluster",
    steps: [
      {
        ...SERIAL_E2E,
        files: e2e("plugin", "undo", "pools"),
        trigger: on(15, "src/plugin/**", "src/**/{undo,switchover}/**"),
      },
      { ...SERIAL_E2E, files: e2e("verify", "verify-tie"), trigger: on(15, "src/**/verify/**") },
    ],
  },
  {
    level: "e2e",
    part: "installation",
    needs: "cluster",
    images: ALL_IMAGES,
    steps: [
      {
        ...SERIAL_E2E,
        files: e2e("import", "creation"),
        trigger: on(14, "src/**/dump/**", "src/{agent/init,runtime}/**"),
      },
      {
        ...SERIAL_E2E,
        files: e2e("image", "operators", "core"),
        trigger: on(14, MANIFESTS, "deploy/{Dockerfile,collect-files.sh}", "package-lock.json"),
      },
    ],
  },
  {
    level: "e2e",
    part: "upgrades",
    needs: "cluster",
    steps: [{
      ...SERIAL_E2E,
      limitSeconds: 3000,
      files: e2e("upgrade"),
      trigger: on(24, "src/{api/agent,controllers/cluster/render}/**", "deploy/docs/upgrade.md"),
    }, {
      ...SERIAL_E2E,
      files: e2e("foreign-keys"),
      trigger: on(5, "src/**/*foreign-keys*"),
    }],
  },
];
