import t from "tap";
import { parseOptionFile } from "../../../../fixtures/mysqlsh/shell/option-file.ts";
import { START_UP_OPTIONS } from "../../../../fixtures/mysqlsh/shell/start-up-options.ts";
import { passwordFromSecret } from "../../../../src/base/secret.ts";
import {
  renderAgentSql,
  renderInitSql,
  renderOptionFile,
} from "../../../../src/mysql/accounts/accounts.ts";

const ACCOUNTS = {
  rootPassword: `r'o\\o"t\n`,
  agentUser: "mysqlagent",
  agentPassword: "agent-pw",
};

t.test("the SQL files are one statement per line, not binlogged, and hold no password", (t) => {
  const files = [
    renderInitSql(ACCOUNTS),
    renderAgentSql(ACCOUNTS),
    renderAgentSql(ACCOUNTS, "later"),
  ];
  for (const text of files) {
    const lines = text.trimEnd().split("\n");
    t.equal(lines[0], "SET SESSION sql_log_bin = 0;");
    t.ok(lines.every((line) => line.endsWith(";")));
    t.match(text, /CREATE USER IF NOT EXISTS 'mysqlagent'@'%' .* REQUIRE SSL /);
    t.notMatch(
      text,
      /IDENTIFIED(?! WITH caching_sha2_password AS )/,
      "whatever the default is",
    );
    t.notMatch(text, ACCOUNTS.agentPassword);
    t.match(
      text,
      "/*!80300 , TRANSACTION_GTID_TAG */",
      "an older server skips the privilege",
    );
  }
  t.end();
});

t.test("passwordFromSecret() leaves out one final line break", (t) => {
  const texts = ["pw", "pw\n", "pw\r\n", " pw \n"];
  t.same(texts.map(passwordFromSecret), ["pw", "pw", "pw", " pw "]);
  t.end();
});

t.test("renderInitSql() grants the agent no write access to application schemas", (t) => {
  const grants = renderInitSql(ACCOUNTS).split("\n").filter((line) => /TO 'mysqlagent'/.test(line));
  for (const grant of grants) {
    t.match(grant, / ON (\*\.\*|mysql\.\*|mysql_innodb_cluster_metadata\w*\.\*) TO /);
    if (/ ON \*\.\* /.test(grant)) t.notMatch(grant, /\b(INSERT|UPDATE|DELETE|DROP|ALL|SUPER)\b/);
  }
  t.end();
});

t.test("renderOptionFile() quotes credentials, requires TLS and refuses line breaks", (t) => {
  const text = renderOptionFile({ user: "mysqlagent", password: String.raw`a"b\c#d` });
  t.equal(
    text,
    `[client]\nuser="mysqlagent"\npassword="a\\"b\\\\c#d"\nssl-mode=REQUIRED\n`,
  );
  t.match(
    renderOptionFile({ user: "u", password: "p", caFile: "/ca.crt" }),
    /VERIFY_CA\nssl-ca="\/ca.crt"/,
  );
  for (const password of ["a\nb", "a\rb", "a\0b"]) {
    t.throws(() => renderOptionFile({ user: "u", password }), /must not contain a line break/);
  }
  t.end();
});

t.test("MySQL Shell supports every option in the option file", (t) => {
  for (const caFile of [undefined, "/ca.crt"]) {
    const text = renderOptionFile({ user: "u", password: "p", caFile });
    const names = parseOptionFile(text).map((option) => /^--([^=]+)/.exec(option)?.[1] ?? option);
    t.ok(names.length >= 3);
    t.same(names.filter((name) => !START_UP_OPTIONS.get(name)?.inFiles), []);
  }
  t.end();
});
