// The baselines of the benchmarks: what an administrator would do manually, with the same programs
// on the same Pods. The Cluster is paused meanwhile, so the agents do not interfere.

import { clientOptionFilePath } from "../../src/agent/init/init.ts";
import { MYSQL_PORT, POD_PATHS } from "../../src/api/agent/pod-paths.ts";
import { countTransactions } from "../../src/mysql/replication/gtid.ts";
import { buildShellCommand, type ShellCall } from "../../src/mysql/shell/request.ts";
import { type Database, everyoneIsOnline, getPods, MEMBERS, sql } from "../../test/e2e/database.ts";
import { kubectl, patchSpec } from "../../test/e2e/kubectl.ts";
import { waitFor } from "../../test/e2e/wait.ts";

const LIMIT_MS = 180_000;
/** Shorter than in the end-to-end tests, because the time is measured. */
const POLL_MS = 100;

export const pauseCluster = (database: Database): Promise<void> =>
  patchSpec(database, { paused: true });
export const resumeCluster = (database: Database): Promise<void> =>
  patchSpec(database, { paused: null });

const untilServerAnswers = (database: Database, pod: string): Promise<void> =>
  waitFor(`${pod} answers`, LIMIT_MS, async () => {
    const [answer] = await sql(database, pod, "SELECT 1");
    return answer === "1" || `${answer}`;
  }, POLL_MS);

export const untilOnline = (database: Database, { length }: readonly string[]): Promise<void> =>
  waitFor(
    "all ONLINE",
    LIMIT_MS,
    async () => everyoneIsOnline(database, await getPods(database), length),
    POLL_MS,
  );

/**
 * Reboots the group after a complete outage, from the member with the most transactions. Resolves
 * when all members are ONLINE.
 */
export async function startGroup(database: Database, pods: readonly string[]): Promise<void> {
  await Promise.all(pods.map((pod) => untilServerAnswers(database, pod)));
  const counts = await Promise.all(pods.map(async (pod) => {
    const [set = ""] = await sql(database, pod, "SELECT REPLACE(@@gtid_executed, '\\n', '')");
    return countTransactions(set);
  }));
  const seed = pods[counts.indexOf(Math.max(...counts))] ?? "";
  await sql(database, seed, "SET GLOBAL group_replication_bootstrap_group = ON");
  await sql(database, seed, "START GROUP_REPLICATION");
  await sql(database, seed, "SET GLOBAL group_replication_bootstrap_group = OFF");
  const others = pods.filter((pod) => pod !== seed);
  // One at a time, like MySQL Shell: if two joins overlap, a START often takes 10 to 40 s.
  for (const pod of others) {
    await sql(database, pod, "START GROUP_REPLICATION");
    await waitFor(`${pod} is ONLINE`, LIMIT_MS, async () => {
      const states = await sql(database, pod, MEMBERS);
      return states.every((state) => state === "ONLINE") || states.join();
    }, POLL_MS);
  }
  await untilOnline(database, pods);
}

/** Creates a group with the agents' MySQL Shell commands. Resolves when all members are ONLINE. */
export async function formGroup(database: Database, pods: readonly string[]): Promise<void> {
  const { name, namespace } = database;
  await Promise.all(pods.map((pod) => untilServerAnswers(database, pod)));
  const [first = "", ...others] = pods;
  const endpointOf = async (pod: string) => {
    const [host = ""] = await sql(database, pod, "SELECT @@report_host");
    return { host, port: MYSQL_PORT };
  };
  const session = await endpointOf(first);
  const run = async (call: ShellCall): Promise<void> => {
    const { args, file } = buildShellCommand(call, session, {
      file: "/usr/bin/mysqlsh",
      optionFile: clientOptionFilePath(POD_PATHS.agent),
      workDirectory: "/tmp",
      path: "",
    });
    const exec = ["-n", namespace, "exec", first, "-c", "agent", "--", file, ...args];
    await kubectl(exec, { limitMs: LIMIT_MS });
  };
  const options = { multiPrimary: false, expelTimeoutSeconds: 5, autoRejoinTries: 3 };
  await run({ type: "create-cluster", name, options });
  for (const pod of others) {
    const target = await endpointOf(pod);
    await run({ type: "add-instance", target, label: pod });
  }
  await untilOnline(database, pods);
}

/**
 * Switches over by SQL on a third member. Returns the seconds during which neither the old nor the
 * new primary was writable.
 */
export async function switchOverBySql(
  database: Database,
  { from, to, by }: { from: string; to: string; by: string },
): Promise<number> {
  const isReadOnly = async (pod: string): Promise<boolean> =>
    (await sql(database, pod, "SELECT @@global.super_read_only"))[0] === "1";
  const [uuid = ""] = await sql(database, to, "SELECT @@server_uuid");
  let writableAt = Date.now();
  let writableAgainAt = 0;
  await Promise.all([
    waitFor(`${from} takes no writes`, LIMIT_MS, async () => {
      const at = Date.now();
      if (await isReadOnly(from)) return true;
      writableAt = at;
      return "it does";
    }, 0),
    waitFor(`${to} takes writes`, LIMIT_MS, async () => {
      if (await isReadOnly(to)) return "it does not";
      writableAgainAt = Date.now();
      return true;
    }, 0),
    sql(database, by, `SELECT group_replication_set_as_primary('${uuid}')`),
  ]);
  return (writableAgainAt - writableAt) / 1000;
}

/** Waits until the Cluster has this many Pods, and returns their names. */
export async function podsOf(database: Database, members: number): Promise<string[]> {
  let names: string[] = [];
  await waitFor(`${members} Pods`, LIMIT_MS, async () => {
    names = (await getPods(database)).map(({ metadata }) => metadata.name).sort();
    return names.length === members || `${names.length}`;
  });
  return names;
}
