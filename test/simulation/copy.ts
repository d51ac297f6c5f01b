// CLONE and the catch-up channel of a simulated server outside the group.

import type { Chance } from "../model/random.ts";
import { type Answer, Refusal } from "./answer.ts";
import type { Network } from "./network.ts";
import type { Mysqld } from "./server.ts";
import { subtractSets } from "./transactions.ts";

export type CopyWorld = {
  readonly chance: Chance;
  readonly network: Network;
  readonly multiPrimary: boolean;
  readonly servers: readonly Mysqld[];
  readonly at: (address: string) => Mysqld | undefined;
  /** Calls it later, if the server is still there and in the same run. */
  readonly later: (server: Mysqld, ms: number, run: () => void) => void;
  readonly copies: (server: Mysqld, what: "clone" | "catch-up") => void;
  readonly restartCloned: (server: Mysqld) => void;
  readonly deeds: { readonly clones: (target: Mysqld, donor: Mysqld) => void };
};

type Context = { server: Mysqld; world: CopyWorld; sql: string; values: readonly unknown[] };
type Statement = (context: Context, answer: Answer) => void;

/** Four times as many as a writer commits. A multi-primary group has two writers. */
const APPLIED_PER_STEP = 5;
const STEP_MS = 500;
const NO_CHANNEL = new Refusal(3074, "Replica channel does not exist");
const GROUP_RUNS = new Refusal(3139, "Not allowed while Group Replication is running");

const isInGroup = ({ group }: Mysqld): boolean => group.state !== "OFFLINE" || group.starting;

export const COPY_STATEMENTS: readonly [RegExp, Statement][] = [
  [/^CHANGE REPLICATION SOURCE.*'mysql_operator_clone'/, ({ server, world }, answer) => {
    world.copies(server, "clone");
    server.volume.awaitsClone = true;
    answer([]);
  }],
  [/^SET GLOBAL clone_valid_donor_list/, (_, answer) => answer([])],
  [/^SELECT 1 FROM mysql.global_grants/, (_, answer) => answer([{}])],
  [/^SELECT @@global.replica_parallel_workers/, (_, answer) => {
    answer([{ next: 4, running: 4, isUsers: 0 }]);
  }],
  [/^SELECT CONSTRAINT_SCHEMA db/, (_, answer) => answer([])],
  [/^SET GLOBAL replica_parallel_workers/, (_, answer) => answer([])],
  [/^CLONE INSTANCE/, clone],
  [/^SELECT STATE state, PID connection/, ({ server: { clone } }, answer) => {
    answer(clone ? [{ state: "In Progress", connection: 7, donor: clone.donor.address }] : []);
  }],
  [/^KILL QUERY 7$/, ({ server }, answer) => {
    server.clone?.fail("Query execution was interrupted");
    answer([]);
  }],
  [/^SELECT @@global.max_binlog_size fileBytes/, (_, answer) => answer([])],
  [/^SELECT @@GLOBAL.gtid_executed executed$/, ({ server }, answer) => {
    answer([{ executed: server.volume.executed.text }]);
  }],
  [/^CHANGE REPLICATION SOURCE TO SOURCE_HOST = '-'.*_catch_up'/, ({ server }, answer) => {
    server.volume.catchUpSource = "-";
    answer([]);
  }],
  [
    /^CHANGE REPLICATION SOURCE.*'mysql_operator_catch_up'/s,
    ({ server, values, world }, answer) => {
      world.copies(server, "catch-up");
      server.volume.catchUpSource = `${values[0]}:${values[1]}`;
      answer([]);
    },
  ],
  [/^(START|STOP|RESET|SHOW) REPLICA.*'mysql_operator_catch_up'/, changeChannel],
  [/^SELECT GTID_SUBSET\(RECEIVED_TRANSACTION_SET/, ({ server: { volume } }, answer) => {
    answer([{ isApplied: volume.backlog.length === 0 ? 1 : 0 }]);
  }],
  [/^RESET REPLICA FOR CHANNEL 'group_replication_applier'/, ({ server }, answer) => {
    if (isInGroup(server)) return answer(GROUP_RUNS);
    server.volume.forgetRelay();
    answer([]);
  }],
];

// It drops the tables first, and leaves the GTID set for a moment, as the real one does.
function clone({ server, values, world }: Context, answer: Answer): void {
  const donor = world.at(`${values[1]}:${values[2]}`);
  const run = donor?.process;
  const isThere = (): boolean =>
    donor?.status === "up" && donor.process === run &&
    world.network.connects(server.place, donor.place);
  if (isInGroup(server)) return answer(GROUP_RUNS);
  if (server.superReadOnly) return answer(new Refusal(1290, "super_read_only is on"));
  const isReached = donor !== undefined && world.network.dials(server.place, donor.place);
  if (donor === undefined || !isThere() || !isReached) {
    return answer(new Refusal(3862, "Can't connect"));
  }
  if (server.clone || world.servers.some((one) => one.active && one.clone?.donor === donor)) {
    return answer(new Refusal(3634, "Too many concurrent clone operations"));
  }
  world.deeds.clones(server, donor);
  const fail = (why: string): void => {
    server.clone = undefined;
    answer(new Refusal(3862, why));
  };
  const running = server.clone = { donor, fail };
  server.volume.isIncomplete = true;
  world.later(server, 300, () => server.volume.erase());
  const copyMs = 1_500 + world.chance.below(world.chance.is(0.3) ? 20_000 : 3_000);
  world.later(server, copyMs, () => {
    if (server.clone !== running) return;
    if (!isThere() || !donor.active) return fail("The donor is gone");
    server.volume.copyFrom(donor.volume);
    world.restartCloned(server);
  });
}

function changeChannel({ server, sql, world }: Context, answer: Answer): void {
  const { channel, volume } = server;
  if (volume.catchUpSource === undefined) return answer(NO_CHANNEL);
  if (sql.startsWith("SHOW")) {
    return answer([{
      Replica_IO_Running: channel.isReceiving ? "Yes" : "No",
      Replica_SQL_Running: channel.isApplying ? "Yes" : "No",
      Last_IO_Error: channel.error,
      Retrieved_Gtid_Set: "",
    }]);
  }
  if (sql.startsWith("START") && isInGroup(server)) return answer(GROUP_RUNS);
  if (sql.startsWith("RESET")) volume.catchUpSource = undefined;
  else if (sql.startsWith("START REPLICA SQL_THREAD")) channel.isApplying = true;
  else if (sql.startsWith("START")) follow(server, world);
  else if (sql.startsWith("STOP REPLICA IO_THREAD")) channel.isReceiving = false;
  else server.channel = { isApplying: false, isReceiving: false, error: "" };
  answer([]);
}

function follow(server: Mysqld, world: CopyWorld): void {
  const { channel, volume } = server;
  const source = world.at(volume.catchUpSource ?? "");
  const run = source?.process;
  channel.isReceiving = true;
  const step = (): void => {
    if (server.channel !== channel || !channel.isReceiving) return;
    if (source?.status !== "up" || source.process !== run) channel.error = "The source is gone";
    else if (subtractSets(source.volume.purged, volume.executed.text) !== "") {
      channel.error = "The source has purged required binary logs";
    } else if (source.active && world.network.connects(server.place, source.place)) {
      const count = APPLIED_PER_STEP * (world.multiPrimary ? 2 : 1);
      const next = volume.executed.missing(source.volume.executed).slice(0, count);
      const isHeld = server.diskStalled || server.isBlocked;
      for (const transaction of isHeld ? [] : next) volume.execute(transaction);
    }
    if (channel.error === "") world.later(server, STEP_MS, step);
    else channel.isReceiving = false;
  };
  world.later(server, STEP_MS, step);
}
