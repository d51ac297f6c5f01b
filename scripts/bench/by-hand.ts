// What somebody does without an operator, with the same programs on the same Pods: its time is what a Cluster's is held
// against. Agents do nothing while the Cluster is paused.

import { clientFile } from "../../src/agent/init/init.ts";
import { MYSQL_PORT, PLACES } from "../../src/api/agent/pod-paths.ts";
import { countTransactions } from "../../src/mysql/replication/gtid.ts";
import { type ShellCall, shellRequest } from "../../src/mysql/shell/request.ts";
import { type Database, everyoneIsOnline, getPods, MEMBERS, sql } from "../../test/e2e/database.ts";
import { kubectl, patchSpec } from "../../test/e2e/kubectl.ts";
import { waitFor } from "../../test/e2e/wait.ts";

const LIMIT_MS = 180_000;
/** Oftener than the end-to-end tests look: this is measured. */
const LOOK_MS = 100;

export const leaveAlone = (database: Database): Promise<void> =>
  patchSpec(database, { paused: true });
export const takeBack = (database: Database): Promise<void> =>
  patchSpec(database, { paused: null });

const untilAnswers = (database: Database, pod: string): Promise<void> =>
  waitFor(`${pod} answers`, LIMIT_MS, async () => {
    const [answer] = await sql(database, pod, "SELECT 1");
    return answer === "1" || `${answer}`;
  }, LOOK_MS);

export const untilOnline = (database: Database, { length }: readonly string[]): Promise<void> =>
  waitFor(
    "all ONLINE",
    LIMIT_MS,
    async () => everyoneIsOnline(database, await getPods(database), length),
    LOOK_MS,
  );

/** Starts a group again whose servers have all crashed, from the one that has most; resolves when all are ONLINE. */
export async function startGroup(database: Database, pods: readonly string[]): Promise<void> {
  await Promise.all(pods.map((pod) => untilAnswers(database, pod)));
  const counts = await Promise.all(pods.map(async (pod) => {
    const [set = ""] = await sql(database, pod, "SELECT REPLACE(@@gtid_executed, '\\n', '')");
    return countTransactions(set);
  }));
  const seed = pods[counts.indexOf(Math.max(...counts))] ?? "";
  await sql(database, seed, "SET GLOBAL group_replication_bootstrap_group = ON");
  await sql(database, seed, "START GROUP_REPLICATION");
  await sql(database, seed, "SET GLOBAL group_replication_bootstrap_group = OFF");
  const others = pods.filter((pod) => pod !== seed);
  // One after the other, as MySQL Shell does it: where two joins overlap, a START often takes 10 to 40 s.
  for (const pod of others) {
    await sql(database, pod, "START GROUP_REPLICATION");
    await waitFor(`${pod} is ONLINE`, LIMIT_MS, async () => {
      const states = await sql(database, pod, MEMBERS);
      return states.every((state) => state === "ONLINE") || states.join();
    }, LOOK_MS);
  }
  await untilOnline(database, pods);
}

/** Makes a group of new servers with the agents' own command lines; resolves when all are ONLINE. */
export async function formGroup(database: Database, pods: readonly string[]): Promise<void> {
  const { name, namespace } = database;
  await Promise.all(pods.map((pod) => untilAnswers(database, pod)));
  const [first = "", ...others] = pods;
  const endpointOf = async (pod: string) => {
    const [host = ""] = await sql(database, pod, "SELECT @@report_host");
    return { host, port: MYSQL_PORT };
  };
  const session = await endpointOf(first);
  const run = async (call: ShellCall): Promise<void> => {
    const { args, file } = shellRequest(call, session, {
      file: "/usr/bin/mysqlsh",
      optionFile: clientFile(PLACES.agent),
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
    await run({ type: "add-instance", target, label: pod, method: "incremental" });
  }
  await untilOnline(database, pods);
}

/** Hands the primary role over by SQL on the third member, as the other two are watched; how long neither took writes, in seconds. */
export async function handOverBySql(
  database: Database,
  { from, to, by }: { from: string; to: string; by: string },
): Promise<number> {
  const isReadOnly = async (pod: string): Promise<boolean> =>
    (await sql(database, pod, "SELECT @@global.super_read_only"))[0] === "1";
  const [uuid = ""] = await sql(database, to, "SELECT @@server_uuid");
  let [writableAt, again] = [Date.now(), 0];
  await Promise.all([
    waitFor(`${from} takes no writes`, LIMIT_MS, async () => {
      const at = Date.now();
      if (await isReadOnly(from)) return true;
      writableAt = at;
      return "it does";
    }, 0),
    waitFor(`${to} takes writes`, LIMIT_MS, async () => {
      if (await isReadOnly(to)) return "it does not";
      again = Date.now();
      return true;
    }, 0),
    sql(database, by, `SELECT group_replication_set_as_primary('${uuid}')`),
  ]);
  return (again - writableAt) / 1000;
}

/** The names of its Pods, once there are so many. */
export async function podsOf(database: Database, members: number): Promise<string[]> {
  let names: string[] = [];
  await waitFor(`${members} Pods`, LIMIT_MS, async () => {
    names = (await getPods(database)).map(({ metadata }) => metadata.name).sort();
    return names.length === members || `${names.length}`;
  });
  return names;
}
