// What deploy/collect-files.sh takes out of a MySQL image, and what it refuses: on small made-up trees, with the
// programs that Oracle's slim images have. A made-up program says itself what ldd shows of it.

import { spawnSync } from "node:child_process";
import {
  accessSync,
  chmodSync,
  constants,
  existsSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import t, { type Test } from "tap";

const SCRIPT = resolve(dirname(fileURLToPath(import.meta.url)), "../../../deploy/collect-files.sh");
/** No find and no awk. */
const SLIM = "cat chmod cp dirname mkdir mktemp od paste readlink rm sed sh sort tr".split(" ");

const hasGnuCp = String(spawnSync("cp", ["--version"]).stdout).includes("GNU coreutils");
const skip = !hasGnuCp && "the script runs in Linux images, and needs GNU cp";

const LIBC = "\tlibc.so.6 => /lib64/libc.so.6 (0x1)";
const LOADER = "\t/lib64/ld-linux-x86-64.so.2 (0x2)";
const TK = "\tlibtk8.6.so => not found";
const PYTHON = "/usr/lib/mysqlsh/lib/python3.13/lib-dynload";

/** The runtime is in the output before the script starts. */
const NODE = "/usr/local/bin/node";
const elf = (machine: string): string => `${"\x7fELF".padEnd(18, "\0")}${machine}\0`;

const program = (version: string, ...needs: string[]): string =>
  ["#!/bin/sh", `echo '${version}'`, ...needs.map((line) => `#ldd ${line}`), ""].join("\n");
const shell = (own: string, mysql = own): string =>
  `mysqlsh   Ver ${own} for Linux on x86_64 - for MySQL ${mysql} (MySQL Community Server (GPL))`;
const server = (version: string): string =>
  program(`/usr/sbin/mysqld  Ver ${version} for Linux on x86_64 (MySQL Community Server - GPL)`);

/** What an image of Oracle's has, as far as the script looks at it. */
const IMAGE: Readonly<Record<string, string>> = {
  [NODE]: program("v26.0.0", LIBC, LOADER),
  "/usr/bin/mysqladmin": program("mysqladmin  Ver 9.7.4", LIBC, LOADER),
  "/usr/bin/mysqlsh": program(shell("9.7.4"), LIBC, LOADER),
  "/usr/sbin/mysqld": server("9.7.4"),
  [`${PYTHON}/_json.so`]: program("", LIBC),
  "/usr/lib/mysqlsh/.hidden/deep.so": program("", "\tlibdeep.so => /usr/lib64/libdeep.so (0x3)"),
  "/usr/share/mysqlsh/prompt.json": "{}\n",
  "/usr/lib/mysql/plugins/mysql_native_password.so": program("", LIBC),
  "/usr/lib64/mysql/plugin/mysql_native_password.so": program("", LIBC),
  "/lib64/libc.so.6": "libc\n",
  "/lib64/ld-linux-x86-64.so.2": "loader\n",
  "/usr/lib64/libdeep.so": "deep\n",
  "/etc/pki/tls/certs/ca-bundle.crt": "authorities\n",
};

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, "latin1");
  if (text.startsWith("#!")) chmodSync(path, 0o755);
}

/** The folder of programs that the script finds. */
function slimPath(folder: string): string {
  mkdirSync(folder);
  for (const name of SLIM) {
    const found = (process.env["PATH"] ?? "").split(":").map((place) => join(place, name))
      .find((path) => {
        try {
          accessSync(path, constants.X_OK);
          return true;
        } catch {
          return false;
        }
      });
    if (found === undefined) throw new Error(`this machine has no ${name}`);
    symlinkSync(realpathSync(found), join(folder, name));
  }
  write(join(folder, "ldd"), "#!/bin/sh\nsed -n 's/^#ldd //p' \"$1\"\n");
  write(join(folder, "chown"), "#!/bin/sh\n"); // the tests are not always root
  return folder;
}

/** Runs the script on the image with these files changed, or taken away (undefined). */
function collect(t: Test, changes: Readonly<Record<string, string | undefined>> = {}) {
  const folder = mkdtempSync(join(tmpdir(), "collect-files-"));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const [from, out] = [join(folder, "image"), join(folder, "out")];
  for (const [path, text] of Object.entries({ ...IMAGE, ...changes })) {
    if (text !== undefined) write(join(path === NODE ? out : from, path), text);
  }
  mkdirSync(out, { recursive: true });
  const env = { PATH: slimPath(join(folder, "bin")) };
  const { status, stderr } = spawnSync("/bin/sh", [SCRIPT, out, from], { env, encoding: "utf8" });
  return { status, stderr, has: (path: string) => existsSync(join(out, path)) };
}

t.test(
  "the programs, their folders, every library and the CA certificates are copied",
  { skip },
  (t) => {
    const { status, stderr, has } = collect(t);
    t.equal(status, 0, stderr);
    t.match(stderr, "MySQL Shell 9.7.4: manages servers up to the series of 9.7.4");
    for (const path of Object.keys(IMAGE)) t.equal(has(path), path !== "/usr/sbin/mysqld", path);
    t.ok(has("/etc/passwd"));
    t.ok(has("/etc/nsswitch.conf"));
    t.end();
  },
);

t.test(
  "a module that cannot be loaded in the MySQL image either is left out by name",
  { skip },
  (t) => {
    const { status, stderr, has } = collect(t, {
      [`${PYTHON}/_tkinter.so`]: program("", LIBC, TK),
    });
    t.equal(status, 0, stderr);
    t.match(stderr, `left out: ${PYTHON}/_tkinter.so, which needs libtk8.6.so`);
    t.notOk(has(`${PYTHON}/_tkinter.so`));
    t.ok(has(`${PYTHON}/_json.so`));
    t.end();
  },
);

const SHELL = "/usr/bin/mysqlsh";
t.test("a Shell that is older than metadata 2.4.0 causes a warning", { skip }, async (t) => {
  const old = { [SHELL]: program(shell("9.5.0"), LIBC), "/usr/sbin/mysqld": server("9.5.0") };
  t.match(collect(t, old), { status: 0, stderr: /warning: MySQL Shell 9\.5\.0 may refuse/ });
  t.notMatch(collect(t).stderr, /may refuse/);
});

const REFUSED: readonly (readonly [string, Record<string, string | undefined>, RegExp])[] = [
  [
    "a program lacks a library",
    { [SHELL]: program(shell("9.7.4"), LIBC, "\tlibssh.so.4 => not found") },
    /\/usr\/bin\/mysqlsh needs libssh\.so\.4, which the MySQL image does not have/,
  ],
  [
    "an image without MySQL Shell",
    { [SHELL]: undefined },
    /\/usr\/bin\/mysqlsh is not in the MySQL/,
  ],
  [
    "no library is found at all",
    Object.fromEntries(
      Object.entries(IMAGE).map(([path, text]) => [path, text.replace(/^#ldd .*$/gm, "")]),
    ),
    /ldd named no library of any program/,
  ],
  [
    "the Shell of an 8.4 image, which does not know --disable-plugins",
    { [SHELL]: program(shell("8.4.6"), LIBC), "/usr/sbin/mysqld": server("8.4.6") },
    /MySQL Shell 8\.4\.6 is too old, the agent needs 9\.0 or newer: use a MYSQL_IMAGE of/,
  ],
  [
    "a Shell older than the server beside it",
    { [SHELL]: program(shell("9.6.0"), LIBC) },
    /MySQL Shell 9\.6\.0 refuses servers as new as the one beside it, 9\.7\.4 \(Unsupported server/,
  ],
  [
    "a runtime of another architecture",
    { [NODE]: elf("\xb7"), "/usr/bin/mysqladmin": elf("\x3e") },
    /node is for arm64, but the MySQL image is for amd64: use a MYSQL_IMAGE that exists for arm64/,
  ],
  [
    "a runtime that does not start",
    { [NODE]: "#!/bin/sh\necho 'GLIBC_2.38 not found' >&2; exit 1\n" },
    /node does not start in the MySQL image \(GLIBC_2\.38 not found\)/,
  ],
  ["a Shell that does not start", { [SHELL]: "#!/bin/sh\nexit 127\n" }, /mysqlsh does not start/],
  ["a Shell that names no version", { [SHELL]: program("hello", LIBC) }, /no version: hello/],
];

for (const [situation, changes, message] of REFUSED) {
  t.test(`refused: ${situation}`, { skip }, (t) => {
    const { status, stderr } = collect(t, changes);
    t.equal(status, 1, stderr);
    t.match(stderr, message);
    t.end();
  });
}

t.test("a Shell that is newer than the image's server is accepted", { skip }, (t) => {
  const { status, stderr } = collect(t, { "/usr/sbin/mysqld": server("8.4.6") });
  t.equal(status, 0, stderr);
  t.end();
});

t.test("a Shell that is numbered by year is newer than 9.7", { skip }, (t) => {
  const { status, stderr } = collect(t, { [SHELL]: program(shell("26.10.0"), LIBC, LOADER) });
  t.equal(status, 0, stderr);
  t.match(stderr, "MySQL Shell 26.10.0: manages servers up to the series of 26.10.0");
  t.end();
});

t.test("mysqldump and the mysql client are not copied", { skip }, (t) => {
  const client = program("", LIBC);
  const { has } = collect(t, { "/usr/bin/mysql": client, "/usr/bin/mysqldump": client });
  t.notOk(has("/usr/bin/mysqldump"));
  t.notOk(has("/usr/bin/mysql"));
  t.end();
});

t.test("the server's own plugins are not copied", { skip }, (t) => {
  const plugin = "/usr/lib64/mysql/plugin/group_replication.so";
  t.notOk(collect(t, { [plugin]: program("", LIBC) }).has(plugin));
  t.end();
});
