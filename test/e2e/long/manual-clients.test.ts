// The programs and the migration recipe of deploy/docs/connect.md, with the real drivers and tools.
// They run in the control plane's network, with the cluster's DNS and the Secret as their environment.

import t, { type Test } from "tap";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { IPV4 } from "../../../fixtures/kubernetes/plan.ts";
import { generateAuthority } from "../../../src/pki/certificates.ts";
import {
  credentialsOf,
  readSecret,
  untilEveryMember,
  untilPasswordIsSet,
} from "../applications.ts";
import { manifest, primaryOf, waitUntilRight } from "../database.ts";
import { killServer } from "../faults.ts";
import { apply } from "../kubectl.ts";
import { scriptOf } from "../manual.ts";
import { restrictedNamespace } from "../namespace.ts";
import { CONTROL_PLANE_NETWORK } from "../outside-writer.ts";
import { waitFor } from "../wait.ts";
import { openTerminal } from "./manual-terminal.ts";
import { sql } from "../database.ts";
import { manualBlocks, shell } from "../manual.ts";

const LIMIT = { timeout: 1_800_000 };
const STEP_MS = 300_000;
t.setTimeout(LIMIT.timeout);

const main = { namespace: await restrictedNamespace(t, "manual-clients"), name: "main" };
const type = await openTerminal(t, main.namespace);
const cwd = t.testdirName;
await shell(`tools=$(fixtures/clients/install.sh)
  cp -r fixtures/clients/* fixtures/pools/go/go.* '${cwd}'
  ln -s "$tools"/* '${cwd}'`);
writeFileSync(
  join(cwd, "resolv.conf"),
  `nameserver ${IPV4.dns}\nsearch cluster.local\noptions ndots:5\n`,
);

/** By file name, in the manual's order. */
const PROGRAMS = {
  "mysql2.mjs": `${process.execPath} mysql2.mjs`,
  "mariadb.mjs": `${process.execPath} mariadb.mjs`,
  "client.py": "python3 client.py",
  "client.go": "./client",
  "Oracle.java": "java -cp java/mysql-connector-j.jar Oracle.java",
  "Maria.java": "java -cp mariadb-java-client.jar Maria.java",
};
const blocks = manualBlocks().filter(({ language }) =>
  ["go", "java", "js", "python"].includes(language)
);
Object.keys(PROGRAMS).forEach((name, index) => writeFileSync(join(cwd, name), blocks[index]!.text));
await shell("./go build client.go", { cwd });

type Values = Record<string, string>;
const readValues = async () => (await readSecret(main, "shop-connection")).values;
const run = (command: string, values: Values) =>
  shell(
    `nsenter ${CONTROL_PLANE_NETWORK} unshare -m sh -c "mount --bind resolv.conf /etc/resolv.conf && $COMMAND"`,
    { cwd, env: { ...values, COMMAND: command, PYTHONPATH: "python:django" } },
  );

/** FLUSH PRIVILEGES empties the login cache, so that no driver profits from another's login. */
async function expectLogins(
  t: Test,
  when: string,
  values: Values,
  commands = Object.values(PROGRAMS),
): Promise<void> {
  const primary = await primaryOf(main);
  for (const command of commands) {
    await sql(main, primary, "FLUSH LOCAL PRIVILEGES");
    t.match(await run(command, values).catch(String), /shop@%/, `${when}: ${command}`);
  }
}

await apply(manifest(main));
await waitUntilRight(main, 3, STEP_MS);
await type(scriptOf("deploy/docs/connect.md#create-a-user"));
const first = await readValues();

await t.test("every program connects", LIMIT, async (t) => {
  t.equal(blocks.length, Object.keys(PROGRAMS).length);
  await expectLogins(t, "at first", first);
});

await t.test("each program rejects another CA", LIMIT, async (t) => {
  const values = { ...first, certificates: generateAuthority(Date.now()).certificate };
  for (const command of Object.values(PROGRAMS)) {
    await t.rejects(run(command, values), { message: /certif|CertPath|SSL/i }, command);
  }
});

await t.test("the ready-made URLs need no option", LIMIT, async (t) => {
  await shell(
    String.raw`sed 's/{ uri, ssl.*})/process.env.mysql2Uri)/' mysql2.mjs > plain.mjs
  sed 's/+"&tls=cluster"//' client.go > plain.go && ./go build plain.go
  sed '/serverSslCert/d; s/ + "&sslMode=verify-full"//' Maria.java > Plain.java`,
    { cwd },
  );
  await expectLogins(t, "with only a URL", { ...first, certificates: "" }, [
    `${process.execPath} plain.mjs`,
    "./plain",
    "java -cp mariadb-java-client.jar Plain.java",
    "java -cp java/mysql-connector-j.jar Plain.java",
  ]);
});

await t.test(
  "six tools add or change primary keys, and the members stay equal",
  LIMIT,
  async (t) => {
    await type(scriptOf("deploy/docs/connect.md#schema-migrations"));
    for (
      const command of [
        "java -cp 'java/*:.' Migrate.java",
        "python3 -m django migrate --settings=settings",
        "python3 alembic_keys.py",
        `${process.execPath} migrate.mjs`,
      ]
    ) await t.resolves(run(command, first), command);
    const keys = `SELECT CONCAT(TABLE_NAME, '.', COLUMN_NAME) FROM information_schema.STATISTICS
    WHERE TABLE_SCHEMA = 'shop' AND INDEX_NAME = 'PRIMARY' AND TABLE_NAME RLIKE '^(..$|al_|shop)' ORDER BY 1`;
    const login = await credentialsOf(main, "shop");
    await untilEveryMember(
      main,
      login,
      keys,
      /^al_link.a,al_link.b,al_old.a,fw.id,k2.id,lb.id,shop_item.code,t1.a,t1.b$/,
    );
    await untilEveryMember(main, login, "SELECT n FROM shop.fw", /^1$/);
    t.match(await type("kubectl mysql verify main"), /equal/i);
  },
);

await t.test("an Owner can dump its database", async (t) => {
  const flags = /`(--single-transaction[^`]*)`/.exec(await shell("cat deploy/docs/connect.md"))
    ?.[1];
  writeFileSync(join(cwd, "login"), `[client]\npassword=${first["password"]}`);
  const output = await type(
    `kubectl exec -i main-0 -c mysql -- mysqldump --defaults-file=/dev/stdin -h main-primary -u shop ${flags} shop < login 2>&1`,
  );
  t.match(output, /TRIGGER .?fw_n.*Dump completed/s);
  t.notMatch(output, /mysqldump: Error/);
});

await t.test("every program still connects", LIMIT, async (t) => {
  await type("kubectl delete pod main-0 main-1 main-2");
  await waitUntilRight(main, 3, STEP_MS);
  await expectLogins(t, "after a restart of all members", first);

  const failed = await primaryOf(main);
  await killServer(main, failed);
  await waitFor("a failover", STEP_MS, async () => await primaryOf(main) !== failed || failed);
  await waitUntilRight(main, 3, STEP_MS);
  await expectLogins(t, "after a failover", first);

  await type("kubectl delete secret shop-connection");
  await untilPasswordIsSet(main, "shop");
  const rotated = await readValues();
  t.ok(rotated["password"] !== first["password"]);
  await expectLogins(t, "with the old password", first);
  const certificates = generateAuthority(Date.now()).certificate + rotated["certificates"];
  await expectLogins(t, "with the new password and two CAs", { ...rotated, certificates });
});
