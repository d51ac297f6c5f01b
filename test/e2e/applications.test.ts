// Databases and Users on a three-member Cluster, applied together with it. long/applications.test.ts
// adds 500 Users, a complete outage and a restore. With E2E_MULTI_PRIMARY=1, every member is a primary.

import process from "node:process";
import t from "tap";
import {
  acknowledgeDrop,
  addressesOf,
  credentialsOf,
  databaseManifest,
  getObject,
  grant,
  readSecret,
  untilEveryMember,
  untilPasswordIsSet,
  untilReason,
  userManifest,
} from "./applications.ts";
import { secret } from "./backups.ts";
import { type Database, getCluster, manifest, primaryOf, sql, waitUntilRight } from "./database.ts";
import { killServer } from "./faults.ts";
import { apply, kubectl } from "./kubectl.ts";
import { askOnce, connect } from "./mysql.ts";
import { restrictedNamespace } from "./namespace.ts";
import { OPERATOR_ACCOUNT } from "./operator.ts";
import { waitFor } from "./wait.ts";

const namespace = await restrictedNamespace(t, "applications");
const main: Database = { namespace, name: "main" };
const multiPrimary = process.env["E2E_MULTI_PRIMARY"] === "1";
const run = (...args: string[]) => kubectl(["-n", namespace, ...args], { limitMs: 120_000 });
const actingPrimary = async () => multiPrimary ? "main-0" : await primaryOf(main);
const onPrimary = async (statement: string) => sql(main, await actingPrimary(), statement);
const agentMayGet = (name: string) =>
  run(
    "auth",
    "can-i",
    "get",
    `secret/${name}`,
    `--as=system:serviceaccount:${namespace}:main-agent`,
  )
    .then(() => true, (error) => /status 1/.test(String(error)) ? false : Promise.reject(error));
const COUNT = "SELECT COUNT(*) FROM shop_db.orders";
const shop = (access: string) =>
  userManifest(main, "shop", { ...grant("shop_db", access), initSql: { configMap: "schema" } });

await t.test("one apply creates the Cluster, the database, the account and its tables", async (t) => {
  const data = {
    "init.sql": "CREATE TABLE orders (id SERIAL PRIMARY KEY);\nINSERT orders VALUES ()",
  };
  await apply(
    shop("Owner"),
    databaseManifest(main, "shop", { name: "shop_db" }),
    userManifest(main, "odd", {
      name: "o'd\"d` ü%",
      grants: [{ access: "ChangeCapture" }, { database: "shop_db", access: "ReadOnly" }],
    }),
    { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "schema", namespace }, data },
    manifest(main, { multiPrimary }),
  );
  await waitUntilRight(main, 3, 300_000);
  for (const object of ["mysqldatabases/shop", "mysqlusers/shop", "mysqlusers/odd"]) {
    await untilReason(main, object);
  }
  for (const user of ["shop", "odd"]) {
    await untilEveryMember(main, await credentialsOf(main, user), COUNT, /^1$/);
  }
  const { host, password, uri } = (await readSecret(main, "shop-connection")).values;
  t.equal(host, `main-primary.${namespace}.svc`);
  t.ok(uri === `mysql://shop:${password}@${host}:3306/shop_db`, "the URI has every part");
  t.equal((await getObject(main, "mysqlusers/shop")).status?.binding?.name, "shop-connection");
});

await t.test("a client verifies the Services with its connection Secret, across a renewal", async (t) => {
  const { values } = await readSecret(main, "shop-connection");
  const write = (name: string, input = "") =>
    kubectl(["-n", namespace, "exec", "-i", "main-0", "-c", "mysql", "--", "tee", `/tmp/${name}`], {
      input,
    });
  await write("ca", values["certificates"]);
  await write("login", `[client]\nuser=shop\npassword=${values["password"]}\nssl-ca=/tmp/ca\n`);
  const expiryAt = (host = "") =>
    run(
      ...["exec", "main-0", "-c", "mysql", "--", "mysql", "--defaults-file=/tmp/login", "-h", host],
      ...["--ssl-mode=VERIFY_IDENTITY", "-Ne", "SHOW STATUS LIKE 'Ssl_server_not_after'"],
    );
  const hosts = [values["host"], values["replicaHost"], values["readHost"]];
  const before = [await expiryAt(hosts[0]), await expiryAt(hosts[1]), await expiryAt(hosts[1])];
  await t.rejects(expiryAt((await addressesOf(main))[1]), { message: /SSL connection error/ });
  for (const pod of ["main-0", "main-1", "main-2"]) {
    await run("exec", pod, "-c", "mysql", "--", "rm", "/run/mysql-operator/tls/tls.crt");
  }
  const refusals: string[] = [];
  const timeOf = (row: string) => Date.parse(row.split("\t")[1] ?? "");
  for (const host of hosts) {
    await waitFor(`a renewed certificate at ${host}`, 60_000, async () => {
      const expiry = await expiryAt(host).catch((error) => String(refusals.push(error)));
      return timeOf(expiry) > Math.max(...before.map(timeOf)) + 5_000 || expiry;
    });
  }
  t.strictSame(refusals, []);
});

await t.test("Users with reserved, invalid or duplicate names or grants are refused", async (t) => {
  const refused: [object, RegExp][] = [
    [{ name: "Root" }, /belongs to MySQL or to the operator/],
    [grant("mysql", "ReadOnly"), /belongs to MySQL or to the operator/],
    [{ grants: [{ database: "d", privileges: ["SUPER"] }] }, /Unsupported value/],
    [grant("d", "Monitor"), /cover the whole server/],
    [{ grants: [{ access: "Owner" }] }, /need a database/],
    [{ name: "a😀" }, /cannot store emoji/],
    [grant("a😀", "ReadOnly"), /cannot store emoji/],
    [{ grants: [{ database: "d" }] }, /either access or privileges/],
  ];
  for (const [spec, message] of refused) {
    await t.rejects(apply(userManifest(main, "refused", spec)), { message });
  }
  await t.rejects(apply(userManifest(main, "odd", { name: "other" })), { message: /immutable/ });
  await apply(userManifest(main, "root"), userManifest(main, "twin", { name: "shop" }));
  await untilReason(main, "mysqlusers/root", /^InvalidSpec/);
  await untilReason(main, "mysqlusers/twin", /^NameConflict/);
  await run("delete", "mysqlusers", "root", "twin");
});

await t.test("a User gives no access to an unrelated Secret", async (t) => {
  await apply(
    secret(namespace, "private", { password: "a private password" }),
    userManifest(main, "own", { passwordSecret: { name: "private" } }),
    userManifest(main, "thief", { secret: { name: "private" } }),
  );
  await untilReason(main, "mysqlusers/own", /^ReferenceMissing: .*password-for=main/);
  await untilReason(main, "mysqlusers/thief", /^NameConflict/);
  t.strictSame([await agentMayGet("private"), await agentMayGet("shop-connection")], [false, true]);
  t.strictSame(await onPrimary("SELECT 1 FROM mysql.user WHERE User IN ('own', 'thief')"), []);
  await run("label", "secret", "private", "mysql.oracle.com/password-for=main");
  await untilReason(main, "mysqlusers/own");
  await untilEveryMember(main, { user: "own", password: "a private password" }, "SELECT 1", /^1$/);
  await run("delete", "mysqlusers", "own", "thief");
});

await t.test("the connection Secret follows the spec and an edited password", async (t) => {
  const typo = (database: string, secret: object) =>
    userManifest(main, "typo", {
      grants: [{ access: "Monitor" }, { database, access: "ReadOnly" }],
      schemaMigrations: true,
      secret,
    });
  await apply(typo("shpo", { labels: { a: "1" } }));
  await run("wait", "mysqluser/typo", "--for=condition=Warning");
  const login = await credentialsOf(main, "typo");
  await untilEveryMember(main, login, "CALL mysql.disable_generated_keys()", /^$/);
  await untilEveryMember(main, login, "SHOW BINARY LOGS", /^binlog/);
  await apply(typo("shop_db", { annotations: { b: "2" } }));
  await untilReason(main, "mysqlusers/typo");
  t.has((await readSecret(main, "typo-connection")).values, {
    database: "shop_db",
    password: login.password,
  });
  t.equal(
    await run(
      "get",
      "secret/typo-connection",
      "-o=jsonpath={.metadata.labels.a}{.metadata.annotations.b}",
    ),
    "2",
  );
  await t.rejects(apply(typo("shop_db", { name: "other" })), { message: /immutable/ });
  const edit = (name: string, ...flags: string[]) =>
    run("patch", "secret", name, "-p", '{"stringData":{"password":"a@b"}}', ...flags);
  const asOperator = `--as=${OPERATOR_ACCOUNT}`;
  await t.rejects(edit("private", asOperator), { message: /only connection Secrets/ });
  await t.rejects(edit("typo-connection", asOperator), { message: /may not change a password/ });
  await edit("typo-connection");
  await untilPasswordIsSet(main, "typo");
  t.match((await readSecret(main, "typo-connection")).values["uri"], "//typo:a%40b@");
  await run("delete", "mysqluser/typo");
});

await t.test("a User that is replaced with --cascade=orphan keeps its password", async (t) => {
  const user = userManifest(main, "replaced", grant("shop_db", "ReadOnly"));
  await apply(user);
  await untilReason(main, "mysqlusers/replaced");
  const before = await credentialsOf(main, "replaced");
  await run("delete", "mysqlusers", "replaced", "--cascade=orphan");
  await apply(user);
  await untilReason(main, "mysqlusers/replaced");
  t.ok((await credentialsOf(main, "replaced")).password === before.password, "the same password");
  await untilEveryMember(main, before, COUNT, /^1$/);
  await run("delete", "mysqlusers", "replaced");
});

await t.test("a dropped database is reported until the user acknowledges it", async (t) => {
  await apply(databaseManifest(main, "lost"));
  await untilReason(main, "mysqldatabases/lost");
  await onPrimary("DROP DATABASE lost");
  await untilReason(main, "mysqldatabases/lost", /^DatabaseDropped/);
  t.strictSame(await onPrimary("SHOW DATABASES LIKE 'lost'"), []);
  await acknowledgeDrop(main, "lost");
  t.strictSame(await onPrimary("SHOW DATABASES LIKE 'lost'"), ["lost"]);
});

await t.test("no login fails during a password rotation", async (t) => {
  const addresses = await addressesOf(main);
  let login = await credentialsOf(main, "shop");
  const old = login;
  const refusals: string[] = [];
  let logins = 0;
  let isDone = false;
  const clients = addresses.map(async (address) => {
    for (; !isDone; logins++) {
      await askOnce({ address, ...login }, COUNT).catch((error) => refusals.push(String(error)));
    }
  });
  try {
    await run("delete", "secret", "shop-connection");
    await untilPasswordIsSet(main, "shop");
    const rotated = await credentialsOf(main, "shop");
    await untilEveryMember(main, rotated, COUNT, /^1$/);
    login = rotated;
    await untilEveryMember(main, old, COUNT, /^1$/);
  } finally {
    isDone = true;
    await Promise.all(clients);
  }
  t.ok(login.password !== old.password, "the password is new");
  t.strictSame(refusals, [], `${logins} logins`);
});

await t.test("a new primary repairs drift and applies a revocation everywhere", async (t) => {
  const login = await credentialsOf(main, "shop");
  const first = await actingPrimary();
  await killServer(main, first);
  await waitFor(
    "a failover",
    120_000,
    async () => (await getCluster(main)).status?.primary?.includes(first) === false || first,
  );
  await waitUntilRight(main, 3, 240_000);
  await untilReason(main, "mysqlusers/shop");
  await onPrimary("GRANT SUPER ON *.* TO shop");
  await waitFor("the Event DriftRepaired", 60_000, async () => {
    const events = await run("get", "events", "--field-selector=reason=DriftRepaired");
    return /user\/shop .*revoke SUPER/.test(events) || events;
  });
  await untilEveryMember(main, login, "SHOW GRANTS", /^GRANT USAGE ON \*\.\* .*GRANT ALL/);

  await apply(shop("ReadOnly"));
  await untilReason(main, "mysqlusers/shop");
  await untilEveryMember(main, login, "SHOW GRANTS", /,GRANT SELECT, SHOW VIEW ON [^,]*$/);
  t.strictSame(await onPrimary(COUNT), ["1"], "the init SQL ran once");
});

await t.test("a deleted User is locked and disconnected, and data is dropped only on request", async (t) => {
  const login = await credentialsOf(main, "odd");
  let open = 3;
  for (const address of await addressesOf(main)) {
    const connection = await connect({ address, ...login }, () => {});
    connection.query("DO SLEEP(300)").catch(() => {}).finally(() => open--);
  }
  await run("delete", "mysqluser/odd", "mysqldatabase/shop");
  await waitFor("closed connections", 60_000, () => Promise.resolve(open === 0 || `${open} open`));
  await untilEveryMember(main, login, COUNT, /Account is locked/);
  t.strictSame(await onPrimary(COUNT), ["1"]);

  const policy = { deletionPolicy: "Delete" };
  await apply(databaseManifest(main, "shop", { name: "shop_db", adopt: true, ...policy }));
  await run("patch", "mysqluser/shop", "--type=merge", "-p", JSON.stringify({ spec: policy }));
  for (const object of ["mysqldatabases/shop", "mysqlusers/shop"]) await untilReason(main, object);
  await run("delete", "mysqluser/shop", "mysqldatabase/shop");
  t.strictSame(await onPrimary("SHOW DATABASES LIKE 'shop%'"), []);
  t.strictSame(await onPrimary("SELECT 1 FROM mysql.user WHERE User = 'shop'"), []);
});

await t.test("a Database can be deleted after its Cluster is gone", async (t) => {
  await apply(databaseManifest(main, "last", { deletionPolicy: "Delete" }));
  await untilReason(main, "mysqldatabases/last");
  await waitUntilRight(main, 3);
  await run("delete", "mysqlcluster/main");
  await untilReason(main, "mysqldatabases/last", /^ClusterNotReady/);
  t.match(await run("delete", "mysqldatabase/last"), /deleted/);
});
