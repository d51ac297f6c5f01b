// Part of bench.sh backup: how fast archived writes are replayed. Each transaction inserts an order and updates an account.

import { Recovery } from "../../test/contract/recovery-stage.ts";
import type { Stage } from "../../test/contract/mysqlsh-stage.ts";

export const TRANSACTIONS_PER_SECOND = 200;
const WRITERS = 4;
const ACCOUNTS = 10_000;
const BATCH = 2_000;

export type ReplayResult = { readonly transactions: number; readonly seconds: number };

/** Archives `minutes` of transactions at that rate, and times their download, check and replay. */
export async function measureReplay(
  stage: Stage,
  { folder, minutes }: { readonly folder: string; readonly minutes: number },
): Promise<ReplayResult> {
  await stage.formCluster([4101]);
  const member = stage.server(4101);
  const recovery = new Recovery(folder, 17_950);
  for (const statement of SCHEMA) await member.query(statement);
  await recovery.archive(member);
  const backup = await recovery.backUp(member);
  const batches = Math.ceil(minutes * 60 * TRANSACTIONS_PER_SECOND / BATCH / WRITERS);
  for (let batch = 0; batch < batches; batch++) {
    await Promise.all(Array.from({ length: WRITERS }, () => member.query("CALL shop.fill()")));
  }
  await recovery.archive(member);
  const transactions = batches * WRITERS * BATCH;
  const cleanups: (() => unknown)[] = [];
  try {
    const { replay, server } = await recovery.unpack({ teardown: (f) => cleanups.push(f) }, backup);
    const began = performance.now();
    await replay("latest");
    const seconds = (performance.now() - began) / 1000;
    const [{ orders } = {}] = await server.query("SELECT COUNT(*) orders FROM shop.orders");
    if (Number(orders) !== transactions) throw new Error(`${orders} of ${transactions} orders`);
    return { transactions, seconds };
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}

const SCHEMA = [
  "CREATE DATABASE shop",
  "CREATE TABLE shop.accounts (id INT PRIMARY KEY, balance BIGINT NOT NULL)",
  "CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY, account INT, note TEXT, KEY (account))",
  `INSERT INTO shop.accounts WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < ${ACCOUNTS})
    SELECT /*+ SET_VAR(cte_max_recursion_depth = ${ACCOUNTS + 1}) */ i, 0 FROM n`,
  `CREATE PROCEDURE shop.fill () BEGIN
    DECLARE i, buyer INT DEFAULT 0;
    WHILE i < ${BATCH} DO
      SET i = i + 1, buyer = FLOOR(RAND() * ${ACCOUNTS});
      START TRANSACTION;
      UPDATE shop.accounts SET balance = balance - 1 WHERE id = buyer;
      INSERT INTO shop.orders (account, note) VALUES (buyer, HEX(RANDOM_BYTES(100)));
      COMMIT;
    END WHILE;
  END`,
];
