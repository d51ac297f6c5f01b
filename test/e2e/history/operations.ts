// The operations and faults that a history is drawn from. To add one, add an entry here; a new kind
// of write goes into writes.ts. After each one the test waits until the Cluster is healthy.

import { setTimeout as pause } from "node:timers/promises";
import type { StorageFault } from "../../../fixtures/objectstore/fault-proxy.ts";
import type { Chance } from "../../model/random.ts";
import { condition, getCluster, getPods, primaryOf, sql, uids } from "../database.ts";
import { IN_PLACE } from "../day-two.ts";
import { killServer, loseVolume } from "../faults.ts";
import { kubectl, patchSpec } from "../kubectl.ts";
import { waitFor } from "../wait.ts";
import {
  applyRetention,
  restoreInPlace,
  takeBackup,
  takeDifferentialAndExpireBase,
} from "./backup-objects.ts";
import { COPIES } from "./copies.ts";
import { DAILY_USE } from "./daily-use.ts";
import { ARCHIVE_INTERVAL_SECONDS, type History, STEP_TIMEOUT_MS } from "./history.ts";
import { SNAPSHOTS } from "./snapshots.ts";
import { requestSwitchover, waitForPrimary } from "./switchover.ts";
import { type MakeWrite, WRITES } from "./writes.ts";

/** What the generator knows about the Cluster, to draw only operations that are possible. */
export type Model = {
  readonly members: number;
  /** How many are stored. */
  readonly backups: number;
  /** A backup exists, and nothing since then may have left a gap in the archive. */
  readonly isRestorable: boolean;
  readonly storageFails: boolean;
  /** The members lack old binary logs, so a new member is cloned. */
  readonly joinersClone: boolean;
  /** A member has joined since the last change of the primary or of the storage. */
  readonly hasNewMember: boolean;
};

export type Operation = {
  /** How likely it is to be drawn next; 0 if it is impossible. */
  readonly weight: (model: Model) => number;
  /** Its duration on an idle machine with two cores; 0 for a write. */
  readonly seconds: number;
  readonly effect?: (model: Model) => Partial<Model>;
  readonly run: (history: History, chance: Chance) => Promise<void>;
};

const MAX_MEMBERS = 3;

/** Transactions that are not archived yet may end up in no member's binary log. */
const risksGap = ({ isRestorable, storageFails }: Model): Partial<Model> => (
  { isRestorable: isRestorable && !storageFails }
);

const CLUSTER_OPERATIONS = {
  "scale out": {
    weight: ({ members, storageFails }) => members === MAX_MEMBERS ? 0 : storageFails ? 12 : 4,
    seconds: 25,
    effect: (model) => ({ ...risksGap(model), members: model.members + 1, hasNewMember: true }),
    run: async (history) => {
      history.newMember = `${history.database.name}-${history.members}`;
      await patchSpec(history.database, { members: ++history.members });
    },
  },
  "scale in": {
    weight: ({ members }) => members > 1 ? 2 : 0,
    seconds: 12,
    effect: ({ members }) => ({ members: members - 1, hasNewMember: false }),
    run: async (history) => {
      await history.waitForEventRecord();
      await patchSpec(history.database, { members: --history.members });
    },
  },
  "switchover": {
    weight: ({ hasNewMember, members }) => members === 1 ? 0 : hasNewMember ? 20 : 2,
    seconds: 6,
    effect: () => ({ hasNewMember: false }),
    run: async (history, chance) =>
      waitForPrimary(history, await requestSwitchover(history, chance)),
  },
  "kill": {
    weight: () => 3,
    seconds: 25,
    run: async (history, chance) => {
      await history.waitForEventRecord();
      await killServer(history.database, await drawMember(history, chance));
    },
  },
  "lost volume": {
    weight: ({ members }) => members > 1 ? 3 : 0,
    seconds: 45,
    effect: (model) => ({ ...risksGap(model), hasNewMember: true }),
    run: replaceVolume,
  },
  "stop and start": { weight: () => 1.5, seconds: 40, run: stopAndStart },
  "password change": {
    weight: () => 2,
    seconds: 10,
    run: async ({ database }, chance) => {
      const whose = chance.pick({ "root's password": 1, "the agents' password": 1 });
      await waitFor(whose, STEP_TIMEOUT_MS, await IN_PLACE[whose](database));
    },
  },
  "log rotation": {
    weight: () => 2,
    seconds: 1,
    run: async ({ database }) => {
      await sql(database, await primaryOf(database), "FLUSH BINARY LOGS");
    },
  },
  "log purge": {
    weight: ({ joinersClone }) => joinersClone ? 1 : 10,
    seconds: 3,
    effect: (model) => ({ ...risksGap(model), joinersClone: true, hasNewMember: false }),
    run: purgeLogs,
  },
  "storage answers 503": storageFault(503),
  "storage answers 404": storageFault(404),
  "storage does not answer": storageFault("silence"),
  "storage recovers": {
    weight: ({ storageFails }) => storageFails ? 9 : 0,
    seconds: 5,
    effect: () => ({ storageFails: false, hasNewMember: false }),
    run: (history) => history.recoverStorage(),
  },
  "backup": {
    weight: ({ isRestorable, storageFails }) => storageFails ? 0 : isRestorable ? 3 : 40,
    seconds: 25,
    effect: ({ backups }) => ({ backups: backups + 1, isRestorable: true }),
    run: (history, chance) => takeBackup(history, chance.is(0.7)),
  },
  "retention": {
    weight: ({ backups, storageFails }) => backups > 1 && !storageFails ? 6 : 0,
    seconds: 8,
    effect: ({ backups }) => ({ backups: backups - 1 }),
    run: (history, chance) => {
      const older = history.backups.length - 1;
      return applyRetention(history, Math.min(older, 1 + chance.below(older)));
    },
  },
  "in-place restore": {
    weight: ({ backups, storageFails }) => backups > 0 && !storageFails ? 2.5 : 0,
    seconds: 60,
    effect: () => ({ isRestorable: false, joinersClone: true, hasNewMember: false }),
    run: restoreInPlace,
  },
} satisfies Record<string, Operation>;

/** Every history ends with this, so it is not drawn. */
export const LAST_OPERATION = "differential with an expired base";

export type OperationName =
  | typeof LAST_OPERATION
  | keyof typeof WRITES
  | keyof typeof CLUSTER_OPERATIONS
  | keyof typeof DAILY_USE
  | keyof typeof COPIES
  | keyof typeof SNAPSHOTS;

const WRITE_OPERATIONS = Object.fromEntries(
  Object.entries(WRITES).map(([name, make]) => [name, write(name, make)]),
) as Record<keyof typeof WRITES, Operation>;

export const OPERATIONS: Readonly<Record<OperationName, Operation>> = {
  ...WRITE_OPERATIONS,
  ...CLUSTER_OPERATIONS,
  ...DAILY_USE,
  ...COPIES,
  ...SNAPSHOTS,
  [LAST_OPERATION]: { weight: () => 1, seconds: 30, run: takeDifferentialAndExpireBase },
};

function write(name: string, make: MakeWrite): Operation {
  return {
    weight: () => 1,
    seconds: 0,
    run: async ({ client }, chance) => {
      const error = await client.write(name, make, chance);
      if (error !== undefined) throw new Error(`a healthy Cluster refused the write: ${error}`);
    },
  };
}

function storageFault(fault: StorageFault): Operation {
  return {
    weight: ({ backups, storageFails }) => backups > 0 && !storageFails ? 3 : 0,
    seconds: 4,
    effect: () => ({ storageFails: true, hasNewMember: false }),
    run: async (history) => {
      history.failStorage(fault);
      // The shortest outage: long enough for several uploads.
      await pause(3 * ARCHIVE_INTERVAL_SECONDS * 1000);
      await waitFor("a request to the failing storage", STEP_TIMEOUT_MS, async () => {
        return history.proxy.hits > 0 || "none yet";
      });
    },
  };
}

/** The primary in at least half of the cases. */
async function drawMember({ database, members }: History, chance: Chance): Promise<string> {
  return chance.is(0.5) ? await primaryOf(database) : `${database.name}-${chance.below(members)}`;
}

async function replaceVolume(history: History, chance: Chance): Promise<void> {
  const { database } = history;
  const pod = history.newMember = await drawMember(history, chance);
  const before = (await uids(database)).get(pod);
  await history.waitForEventRecord();
  if (history.members > 2) await loseVolume(database, pod);
  else {
    // One of two members must leave in order, or the other would wait for an approved recovery plan.
    await kubectl(["-n", database.namespace, "delete", "--wait=false", `pvc/data-${pod}`]);
    await kubectl(["-n", database.namespace, "delete", "--wait=false", `pod/${pod}`]);
  }
  await waitFor(`a new Pod ${pod}`, STEP_TIMEOUT_MS, async () => {
    return (await uids(database)).get(pod) !== before || "the old Pod is still there";
  });
}

async function stopAndStart(history: History): Promise<void> {
  const { database } = history;
  await history.waitForEventRecord();
  await patchSpec(database, { stopped: true });
  await waitFor("a stopped Cluster", STEP_TIMEOUT_MS, async () => {
    const ready = condition(await getCluster(database), "Ready");
    const { length } = await getPods(database);
    return length === 0 && ready?.reason === "Stopped" || `${length} Pods: ${ready?.message}`;
  });
  await patchSpec(database, { stopped: false });
}

/** On every member. While the storage works, only logs that are archived are purged. */
async function purgeLogs(history: History): Promise<void> {
  const { database, pods } = history;
  const logsOf = async (pod: string): Promise<string[]> =>
    (await sql(database, pod, "SHOW BINARY LOGS")).map((row) => row.split("\t")[0] ?? "");
  for (const pod of pods) await sql(database, pod, "FLUSH BINARY LOGS");
  if (!history.storageFails) await history.waitForArchive();
  for (const pod of pods) {
    const newest = (await logsOf(pod)).at(-1);
    // MySQL keeps a log that a member is still reading, with only a warning.
    await waitFor(`the purge on ${pod}`, STEP_TIMEOUT_MS, async () => {
      await sql(database, pod, `PURGE BINARY LOGS TO '${newest}'`);
      const [oldest] = await logsOf(pod);
      return oldest === newest || `${oldest} is still there`;
    });
  }
}
