// What an image holds and what for, by a listing; and its bill of materials.

import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import t from "tap";
import { billOf } from "../../../scripts/image/bill.ts";
import { contentsOf, contentsText, MINIMAL_PURPOSES } from "../../../scripts/image/contents.ts";
import { partsOfImage } from "../../../scripts/image/parts.ts";

const LISTING = `drwxr-xr-x 0/0               0 2026-12-23 19:06 app/
-rw-r--r-- 0/0         1500000 2026-12-23 19:06 app/src/main.ts
-rwxr-xr-x 0/0       120000000 2026-12-23 19:06 usr/local/bin/node
lrwxrwxrwx root/root         0 2026-12-23 19:06 ./usr/bin/mysqlsh -> ../lib/mysqlsh/bin/mysqlsh
-rw-r--r-- 0/0               0 2026-12-23 19:06 usr/lib64/mysqlsh/a file with spaces
hrw-r--r-- 0/0               0 2026-12-23 19:06 usr/lib64/libc.so.6 link to usr/lib64/libc-2.so
`;

t.test("contentsOf() says what each file is for", async (t) => {
  const { parts, useless } = contentsOf(LISTING);
  t.strictSame(useless, []);
  t.strictSame(parts.map(({ files, what }) => [files, what.split(/[,:]/)[0]]), [
    [1, "the runtime"],
    [1, "the operator"],
    [2, "MySQL Shell"],
    [1, "libraries that these programs need"],
  ]);
  t.match(contentsText({ parts, useless }), /121\.5 MB {6}5 files {2}total/);
});

t.test("contentsOf() finds what serves nothing", async (t) => {
  const found = contentsOf(`${LISTING}-rwxr-xr-x 0/0 9 2026-12-23 19:06 bin/sh\n`);
  t.strictSame(found.useless, ["bin/sh"]);
  t.match(contentsText(found), /no known purpose: bin\/sh/);
});

t.test("contentsOf() ignores what Docker adds to a container, but not in an image", async (t) => {
  const file = (name: string, size = 0) => `-rwxr-xr-x 0/0 ${size} 2026-12-23 19:06 ${name}\n`;
  const mountPoints = ["dev/console", "etc/hostname", "etc/hosts", "etc/resolv.conf"];
  const image = LISTING + mountPoints.map((name) => file(name)).join("") +
    "lrwxrwxrwx 0/0 0 2026-12-23 19:06 etc/mtab -> /proc/mounts\n";
  const container = file(".dockerenv") + image;
  t.strictSame(contentsOf(container), contentsOf(LISTING));
  t.strictSame(contentsOf(image).useless, [...mountPoints, "etc/mtab"]);
  const others = container.replace(file("etc/hosts"), file("etc/hosts", 9)) + file("etc/shadow");
  t.strictSame(contentsOf(others).useless, ["etc/hosts", "etc/shadow"]);
});

t.test("billOf() is SPDX, and the same for the same parts", async (t) => {
  const image = { name: "mysql-operator", version: "1.2.3", license: "Apache-2.0" };
  const parts = [
    { name: "undici", version: "8.0.0", license: "MIT", purl: "pkg:npm/undici@8.0.0" },
    { name: "glibc", version: "2.34-1", license: "LGPLv2+ and GPLv2+" },
    { name: "libc6", version: "" },
  ];
  const make = () => billOf(image, parts, "2026-12-23T00:00:00Z");
  t.strictSame(make(), make());
  t.match(make(), {
    spdxVersion: "SPDX-2.3",
    packages: [
      { SPDXID: "SPDXRef-mysql-operator-1.2.3", licenseDeclared: "Apache-2.0" },
      { externalRefs: [{ referenceLocator: "pkg:npm/undici@8.0.0" }] },
      { licenseDeclared: "NOASSERTION", licenseComments: "LGPLv2+ and GPLv2+" },
      { SPDXID: "SPDXRef-libc6-" },
    ],
    relationships: { length: 4 },
  });
});

t.test("contentsOf() allows less in the minimal image", async (t) => {
  const foreign = ["app/src/agent/loop.ts", "app/node_modules/mysql2/index.js", "usr/bin/mysqlsh"];
  const listing = ["app/src/main.ts", ...foreign]
    .map((name) => `-rw-r--r-- 0/0 9 2026-12-23 19:06 ${name}\n`).join("");
  t.strictSame(contentsOf(listing, MINIMAL_PURPOSES).useless, foreign);
  t.strictSame(contentsOf(listing).useless, []);
});

t.test("both compile caches hold the code that the operator imports on demand", async (t) => {
  const root = join(import.meta.dirname, "../../..");
  const read = (path: string): string => readFileSync(join(root, path), "utf8");
  const entries = globSync("src/{commands/operator,controllers}/**/*.ts", { cwd: root })
    .flatMap((path) =>
      [...read(path).matchAll(/\bimport\(\s*"(\.[^"]+)"/g)]
        .map(([, target = ""]) => join(dirname(path), target))
    );
  t.ok(entries.includes("src/commands/operator/backup.ts"));
  t.strictSame(
    entries.filter((entry) => !entry.startsWith("src/commands/operator/")),
    [],
    "the minimal image takes its entry files from this folder",
  );
  const steps = read("deploy/Dockerfile").match(/^RUN .*--import=.*/gm) ?? [];
  t.strictSame(
    steps.map((step) => entries.filter((entry) => !step.includes(`--import=/app/${entry}`))),
    [[], []],
  );
});

t.test("partsOfImage() finds what the official MySQL Shell package bundles", async (t) => {
  const shell = "usr/lib/mysqlsh";
  const site = `${shell}/lib/python3.13/site-packages`;
  const files = {
    "usr/share/sbom/packages": "mysql-shell\t9.7.4\tGPLv2\n",
    "usr/libexec/mysqlsh/mysql_config_editor": "",
    "usr/share/mysqlsh/prompt/prompt_16.json": "",
    [`${shell}/libssh.so.4.10.1`]: "",
    [`${shell}/ossl-modules/legacy.so`]: "",
    [`${shell}/plugins/debug/init.py`]: "",
    [`${shell}/include/python3.13/patchlevel.h`]: '#define PY_VERSION      "3.13.2"\n',
    [`${shell}/lib/python3.13/os.py`]: "",
    [`${shell}/lib/python3.13/lib-dynload/_json.cpython-313-x86_64-linux-gnu.so`]: "",
    [`${site}/PyYAML-6.0.2.dist-info/METADATA`]: "Name: PyYAML\nVersion: 6.0.2\nLicense: MIT\n",
    [`${site}/PyYAML-6.0.2.dist-info/RECORD`]: "yaml/_yaml.abi3.so,,\n",
    [`${site}/yaml/_yaml.abi3.so`]: "",
    [`${site}/six-1.17.0.egg-info`]: "Name: six\nVersion: 1.17.0\n",
    [`${site}/unrecorded/_vendor/vendor.txt`]: "idna==3.10\n",
  };
  const root = mkdtempSync(join(tmpdir(), "image-parts-"));
  t.teardown(() => rmSync(root, { recursive: true, force: true }));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  const parts = partsOfImage(root, root);
  const bundled = parts.filter(({ within }) => within?.name === "mysql-shell");
  t.strictSame(bundled.map(({ name, version }) => `${name} ${version}`.trim()).toSorted(), [
    "PyYAML 6.0.2",
    "debug 9.7.4",
    "idna 3.10",
    "legacy",
    "libssh 4.10.1",
    "mysql_config_editor",
    "python 3.13.2",
    "six 1.17.0",
    "unrecorded",
  ]);
  t.match(parts.find(({ name }) => name === "PyYAML"), {
    license: "MIT",
    purl: "pkg:pypi/pyyaml@6.0.2",
  });
});
