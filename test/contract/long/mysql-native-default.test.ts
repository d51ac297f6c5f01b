// A MySQL 8.0 whose default plugin is mysql_native_password, which clients from 9.0 on load from a
// file: they log in with our accounts although that file is missing.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import t from "tap";
import { findServerRoot, programCommand } from "../../../fixtures/mysqld/server-root.ts";
import {
  renderAgentSql,
  renderInitSql,
  renderOptionFile,
} from "../../../src/mysql/accounts/accounts.ts";
import { waitFor } from "../../e2e/wait.ts";

t.setTimeout(600_000);

const PORT = 14_671;
const GET = new URL("../../../fixtures/get-package.sh", import.meta.url).pathname;
const ACCOUNTS = { rootPassword: "root-pw", agentUser: "mysqlagent", agentPassword: "agent-pw" };
const run = (file: string, args: string[]) => promisify(execFile)(file, args, { timeout: 300_000 });

t.test("root and the agent log in without the mysql_native_password client plugin", async (t) => {
  const folder = t.testdir({ plugins: {} });
  const base = (await run(GET, ["mysql-server", "8.0.33"])).stdout.trim();
  const options = [
    "--no-defaults",
    `--basedir=${base}`,
    `--datadir=${folder}/data`,
    `--init-file=${folder}/start.sql`,
    "--default-authentication-plugin=mysql_native_password",
    ...process.getuid?.() === 0 ? ["--user=root"] : [],
  ];
  // The agent's account is as an earlier operator made it, and so is `theirs`.
  const earlier = "DROP USER mysqlagent;\nCREATE USER mysqlagent IDENTIFIED BY 'agent-pw';\n" +
    "CREATE USER theirs IDENTIFIED BY 'their-pw';\n";
  await writeFile(join(folder, "start.sql"), renderInitSql(ACCOUNTS) + earlier);
  await run(`${base}/bin/mysqld`, [...options, "--initialize-insecure"]);

  await writeFile(join(folder, "start.sql"), renderAgentSql(ACCOUNTS));
  const listening = ["--bind-address=127.0.0.1", `--port=${PORT}`, "--socket=", "--mysqlx=OFF"];
  const server = spawn(`${base}/bin/mysqld`, [...options, ...listening], {
    stdio: "ignore",
    timeout: 300_000,
  });
  const ended = once(server, "exit");
  try {
    const logIn = async (user: string, password: string): Promise<true> => {
      await writeFile(join(folder, "client.cnf"), renderOptionFile({ user, password }));
      const [file = "", ...first] = programCommand(findServerRoot(), "usr/bin/mysqladmin");
      const client = [`--defaults-file=${folder}/client.cnf`, `--plugin-dir=${folder}/plugins`];
      await run(file, [...first, ...client, "--host=127.0.0.1", `--port=${PORT}`, "status"]);
      return true;
    };
    await waitFor("the agent's login", 60_000, () => logIn("mysqlagent", "agent-pw"));
    t.ok(await logIn("root", "root-pw"));
    await t.rejects(logIn("theirs", "their-pw"), /'mysql_native_password' cannot be loaded/);
  } finally {
    server.kill("SIGKILL");
    await ended;
  }
});
