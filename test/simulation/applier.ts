// What a simulated server answers about its applier's queue, its clients and their locks.

import type { Row } from "./answer.ts";
import { FIRST_HOLDER_ID } from "./lock-holder.ts";
import type { Mysqld } from "./server.ts";
import type { Statement } from "./sql.ts";
import { subtractSets, TransactionLog } from "./transactions.ts";

const WAITING_APPLIER = {
  thread: 9,
  id: 9,
  state: "Waiting for table metadata lock",
  isApplier: 1,
};
const LOCK = "SHARED_READ_ONLY";

/** A query with one row while a client holds a lock. */
const aboutHolder = (row: (id: number) => Row): Statement => ({ server: { lockHolder } }, answer) =>
  answer(lockHolder ? [row(lockHolder.id)] : []);

export const APPLIER_STATEMENTS: readonly [RegExp, Statement][] = [
  [/ isApplier\b/, ({ server }, answer) => answer(server.isBlocked ? [WAITING_APPLIER] : [])],
  [
    /data_lock_waits|BACKUP LOCK|^SELECT PROCESSLIST_STATE|INNODB_TRX|^SELECT THREAD_ID thread, EVENT_NAME/,
    (_, answer) => answer([]),
  ],
  [
    /wanted.LOCK_TYPE wanted/,
    aboutHolder((holder) => ({ holder, wanted: "SHARED_WRITE", held: LOCK, status: "GRANTED" })),
  ],
  [/= PS_CURRENT_THREAD_ID\(\)$/, (_, answer) => answer([{}])],
  // The writers' transactions take no time, so they block nothing.
  [
    /^SELECT THREAD_ID thread, PROCESSLIST_ID id, PROCESSLIST_USER user/,
    aboutHolder((id) => ({ thread: id, id, user: "report", command: "Sleep", seconds: 1 })),
  ],
  [/^SELECT DISTINCT OWNER_THREAD_ID thread/, aboutHolder((thread) => ({ thread, type: LOCK }))],
  [/ administrator\s+FROM performance_schema\.threads/, ({ server }, answer) => {
    const { clients, lockHolder: holder } = server;
    const holders = holder
      ? [{ id: holder.id, administrator: Number(holder.isAdministrator) }]
      : [];
    answer([...[...clients].map((_, id) => ({ id })), ...holders]);
  }],
  [/^KILL CONNECTION/, ({ server, sql }, answer) => {
    const id = Number(sql.split(" ")[2]);
    if (id < FIRST_HOLDER_ID) server.endClients();
    else if (id === server.lockHolder?.id) server.lockHolder = undefined;
    answer([]);
  }],
  [/ uncertified, /, ({ server, world }, answer) => {
    answer([queueRow(server, world.clock.monotonic())]);
  }],
  [/^SELECT w.APPLYING_TRANSACTION gtid/, ({ server: { volume } }, answer) => {
    answer(volume.backlog.slice(0, 1).map((one) => ({ gtid: `${one.source}:${one.number}` })));
  }],
  [/^SELECT @@global.gtid_executed committed/, ({ server }, answer) => {
    answer([{ committed: server.volume.executed.text }]);
  }],
  [/^SELECT 0 = WAIT_FOR_EXECUTED_GTID_SET/, ({ server, values, world }, answer) => {
    if (!server.isHeldBack) return answer([{ applied: 1 }]);
    world.later(server, Number(values[1]) * 1_000, () => {
      const rest = subtractSets(String(values[0]), server.volume.executed.text);
      answer([{ applied: Number(rest === "") }]);
    });
  }],
];

function queueRow({ group, slowApply, volume }: Mysqld, now: number): Row {
  const { backlog, relay } = volume;
  const [oldest, newest] = [backlog[0], backlog.at(-1)];
  return {
    uncertified: group.memory.length,
    certified: relay.size,
    unapplied: TransactionLog.of(backlog).text,
    committedMs: oldest && newest
      ? now - (oldest.at ?? now) + (newest.skewMs ?? 0) - (oldest.skewMs ?? 0)
      : 0,
    applyingMs: now - Math.max(backlog[0]?.at ?? now, slowApply?.since ?? 0),
  };
}
