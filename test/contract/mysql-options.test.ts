// Compares our reading of a user's my.cnf with the real mysqld's: the options (--print-defaults)
// and the resulting values (--verbose --help). No server is started.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { type InstanceConfig, renderMyCnf } from "../../src/mysql/config/my-cnf.ts";
import { parseOptionFile, unquoteOptionValue } from "../../src/mysql/config/option-file.ts";
import { Chance } from "../model/random.ts";

const FILES = 80;
const folder = mkdtempSync(join(tmpdir(), "options-"));
t.teardown(() => rmSync(folder, { recursive: true }));
const [program = "", ...first] = programCommand(findServerRoot(), "usr/sbin/mysqld");

/** The program's answer, or its complaint. */
function mysqld(cnf: string, ...args: string[]): string {
  const file = join(folder, "my.cnf");
  writeFileSync(file, cnf);
  const options = { encoding: "utf8", stdio: "pipe", maxBuffer: 1e8 } as const;
  return execFileSync(program, [...first, `--defaults-file=${file}`, ...args], options);
}

const PIECES = [
  "a",
  "b-c",
  "D_e",
  "=",
  " = ",
  "'",
  '"',
  "\\",
  "\\n",
  "\\'",
  '\\"',
  "#",
  ";",
  " ",
  "\t",
  "x",
  "[",
  "]",
  ".",
  "é",
];
const GROUPS = [
  "[mysqld]",
  "[MySQLd ]",
  "[server]",
  "[client]",
  " [mysqld-9.7] x",
  "[mysqld-8.4]",
  "[ mysqld]",
];

t.test("the option file parser agrees with mysqld on random files", (t) => {
  for (let seed = 0; seed < FILES; seed++) {
    const chance = new Chance(seed);
    const lines = Array.from({ length: 20 }, (_, at) => {
      if (chance.is(0.2)) return chance.of([...GROUPS, "# x", ";y", ""])!;
      const pieces = Array.from({ length: chance.below(9) }, () => chance.of(PIECES));
      return `o${at}${pieces.join("")}`;
    });
    const whole = ["[mysqld]", ...lines];
    // What it refuses the whole file for is left out of it.
    const { remarks } = parseOptionFile(whole.join("\n"), "9.7");
    const refused = new Set(remarks.filter(({ fatal }) => fatal).map(({ line }) => line));
    const rest = whole.filter((_, index) => !refused.has(index + 1));
    const text = `${rest.join(chance.of(["\n", "\r\n"]))}\n`;
    const ours = parseOptionFile(text, "9.7").options.map(({ name, value }) =>
      `--${name}${value === undefined ? "" : `=${unquoteOptionValue(value)}`} `
    );
    const [, ...theirs] = mysqld(text, "--print-defaults").split("\n");
    t.equal(theirs.join("\n"), `${ours.join("")}\n`, `seed ${seed}: ${text}`);
  }
  t.end();
});

const PLACE: InstanceConfig = {
  serverId: 1002,
  reportHost: "main-2.main.db.svc.cluster.local",
  port: 3306,
  dataDirectory: folder,
  runDirectory: folder,
  temporaryDirectory: folder,
  unreachableMajorityTimeoutSeconds: 10,
  series: "9.7",
};

/** What people bring, and what comes of it. What we enforce is asked for in every case. */
const BROUGHT: [what: string, text: string, expected: Record<string, string>][] = [
  ["nothing", "", { "max-connections": "151", "local-infile": "FALSE" }],
  [
    "old names",
    "[mysqld]\nlog-slave-updates=OFF\nskip-slave-start=0\nslave_preserve_commit_order=OFF",
    {},
  ],
  ["skip_ forms", "[mysqld]\nskip-performance-schema\nskip-offline-mode\nskip-log-bin", {}],
  [
    "a file of Debian's with groups for other programs",
    "[client]\nport=3307\n[mysqld_safe]\nnice=0\n[mysqld]\nuser=mysql\nport=3307\nskip-external-locking\n" +
    "key_buffer_size=16M # old\nbind-address=127.0.0.1\n[isamchk]\nkey_buffer=16M\n!includedir /etc/mysql/conf.d/",
    { "key-buffer-size": "16777216" },
  ],
  [
    "the same setting three times, and a later group",
    "[mysqld]\nmax_connections=1\nmax-connections=2\n[MYSQLD]\nmax_connections = '3'",
    { "max-connections": "3" },
  ],
  [
    "flags with a comment behind them, and amounts",
    "[mysqld]\nlower-case-table-names=1 # as on Windows\nskip-show-database # x\nmax_binlog_size=256M",
    {
      "lower-case-table-names": "1",
      "skip-show-database": "TRUE",
      "max-binlog-size": "268435456",
    },
  ],
  ["an editor of Windows", "\uFEFF[mysqld]\r\nMax_Connections=7\r\n", { "max-connections": "7" }],
  [
    "groups for several series",
    "[mysqld-8.0]\ndefault_authentication_plugin=mysql_native_password\n[mysqld-9.7]\nback_log=77",
    { "back-log": "77" },
  ],
];

/** As `--verbose --help` prints them. */
const ENFORCED = {
  "gtid-mode": "ON",
  "log-replica-updates": "TRUE",
  "offline-mode": "TRUE",
  "performance-schema": "TRUE",
  "port": "3306",
  "replica-preserve-commit-order": "TRUE",
  "skip-replica-start": "TRUE",
  "super-read-only": "TRUE",
};

t.test("typical user option files work, and enforced settings take precedence", (t) => {
  for (const [what, userText, expected] of BROUGHT) {
    const { text } = renderMyCnf({ place: PLACE, userText });
    const help = mysqld(text, "--user=root", "--verbose", "--help");
    const values = new Map(
      help.split("\n").map((line) => line.split(/ {2,}/, 2) as [string, string]),
    );
    const wanted = { ...ENFORCED, ...expected };
    const found = Object.keys(wanted).map((name) => [name, values.get(name)]);
    t.strictSame(Object.fromEntries(found), wanted, what);
  }
  t.end();
});
