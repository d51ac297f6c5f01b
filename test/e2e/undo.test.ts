// `kubectl mysql changes` and `undo` on a live Cluster, while a client writes to another table.

import { readFileSync, statSync } from "node:fs";
import t from "tap";
import { safety } from "../safety.ts";
import { backup, waitUntilComplete } from "./backups.ts";
import { manifest, primaryOf, sql, waitUntilRight } from "./database.ts";
import { apply, type Result, ROOT } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { runPlugin } from "./run-plugin.ts";
import { createSharedClaim } from "./shared-volume.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";

const STEP_MS = 300_000;
const LIMIT = { timeout: 1_200_000 };
t.setTimeout(LIMIT.timeout);
const storageProvider = { persistentVolumeClaim: { claimName: "backups" } };
const script = (name: string): string =>
  readFileSync(`${ROOT}/test/contract/undo-apply/${name}.sql`, "utf8");
const CHECKS = [
  script("shop-check"),
  "CHECKSUM TABLE shop.orders, shop.payments, shop.invoices, shop.customers",
  "SELECT TRIGGER_NAME FROM information_schema.TRIGGERS WHERE TRIGGER_SCHEMA = 'shop' ORDER BY 1",
];

t.test("mistakes are undone in a live Cluster", LIMIT, async (t) => {
  const database = { namespace: await restrictedNamespace(t, "undo"), name: "main" };
  const plugin = (words: string, input = ""): Promise<Result> =>
    runPlugin(database.namespace, words.split(" "), { input, limitMs: STEP_MS });
  const succeed = async (words: string, input = ""): Promise<string> => {
    const { status, stderr, stdout } = await plugin(words, input);
    if (status !== 0) throw new Error(`${words} exited with ${status}: ${stderr}${stdout}`);
    return stdout;
  };
  const readShop = async (pod: string): Promise<string> =>
    (await Promise.all(CHECKS.map((check) => sql(database, pod, check)))).join("\n");
  const makeMistake = async (statement: string, table: string, rest = ""): Promise<string> => {
    await succeed("connect main", `${statement} shop.${table} ${rest}`);
    const line = RegExp(`([\\da-f-]{36}:[\\d:-]+) .*shop\\.${table}.* ${statement.split(" ")[0]}`);
    let list = "";
    await waitFor("the archived mistake", STEP_MS, async () => {
      list = await succeed(`changes main --match ${table}`);
      return line.test(list) || list;
    });
    t.match(list, /GTIDS --apply\n/);
    t.notMatch(
      list,
      /not archived yet|backup list/,
      "the primary was read, and the Cluster is new",
    );
    return line.exec(list)?.[1] ?? "";
  };

  await createSharedClaim(t, database.namespace, "backups");
  const mysqld = { replica_parallel_workers: "1" }; // or the cascades would cause a switchover
  await apply(
    manifest(database, { members: 2, mysqld, archive: { storageProvider, intervalSeconds: 1 } }),
  );
  await waitUntilRight(database, 2, STEP_MS);
  await apply(backup(database, "first", { storageProvider }));
  await waitUntilComplete(database, ["mysqlbackups", "first"], STEP_MS);
  await succeed("connect main", script("shop"));
  const top = await succeed("top main");
  t.match(top, /Largest databases, on main-\d:\n.*\nshop /);
  t.notMatch(top, /GROUP_REPLICATION|not available|cannot be queried/);
  const before = await readShop(await primaryOf(database));
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 1 });
  const { failed } = await writer.report();
  const untilAsBefore = (): Promise<unknown> =>
    Promise.all(
      ["main-0", "main-1"].map((pod) =>
        waitFor(`the original shop on ${pod}`, 60_000, async () => {
          const now = await readShop(pod);
          return now === before || `${now} instead of ${before}`;
        })
      ),
    );

  const deleted = await makeMistake("DELETE FROM", "orders");
  t.match(await plugin(`undo main ${deleted}99999`), {
    status: 1,
    stderr: /has\s+no\s+transaction/,
  });
  t.match(await succeed(`undo main ${deleted} --in-place --dry-run`), /Transactions to discard/);
  const damaged = await readShop(await primaryOf(database));
  for (const kind of ["--in-place", "--apply"]) {
    t.match(await plugin(`undo main ${deleted} ${kind}`), { status: 1, stderr: /add --yes/ }, kind);
  }
  t.equal(await readShop(await primaryOf(database)), damaged, safety("nothing changes unasked"));
  t.match(await succeed(`undo main ${deleted} --apply --yes`), /payments\S* +0 +200 +0/);
  await t.resolves(untilAsBefore(), safety("the rows and links are back, and no trigger fired"));

  await succeed(`undo main ${await makeMistake("DROP TABLE", "invoices")} --apply --yes`);
  await t.resolves(untilAsBefore(), safety("the table is back, with its trigger"));
  t.match(
    await succeed("connect main", "SHOW CREATE TABLE shop.invoices"),
    /FOREIGN KEY.*AUTO_INCREMENT=201/,
  );

  await succeed(
    "connect main",
    `CREATE TABLE shop.wallet (id INT PRIMARY KEY, phone VARCHAR(9), cents INT);
    INSERT INTO shop.wallet VALUES (1, '111', 100), (2, '222', 200), (3, '333', 300)`,
  );
  const readWallets = async (): Promise<string[]> =>
    await sql(
      database,
      await primaryOf(database),
      "SELECT GROUP_CONCAT(phone, ':', cents ORDER BY id) FROM shop.wallet",
    );
  const erased = await makeMistake("UPDATE", "wallet", "SET phone = NULL");
  await succeed(
    "connect main",
    "UPDATE shop.wallet SET cents = cents + 50 WHERE id = 1; UPDATE shop.wallet SET phone = '9' WHERE id = 3",
  );
  const file = `${t.testdir()}/skipped.jsonl`;
  t.match(
    await plugin(`undo main ${erased} --apply --yes --skip-conflicts --save-skipped ${file}`),
    {
      status: 5,
      stdout: /Keeps later changes to other columns in 1 [^]*id = 3 +the row has changed/,
    },
  );
  t.equal(statSync(file).mode & 0o777, 0o600);
  t.match(JSON.parse(readFileSync(file, "utf8")), {
    old: { phone: "333" },
    damaged: { phone: null },
    current: { phone: "9" },
  });
  t.strictSame(await readWallets(), ["111:150,222:200,9:300"], safety("both later writes stay"));

  const report = await writer.stop();
  t.equal(report.failed, failed, "the writer saw no error", { lastError: report.lastError });
  await everyRowIsEverywhere(t, database, report);
});
