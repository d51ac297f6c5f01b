// What an image holds and what for, by a listing; and its bill of materials.

import t from "tap";
import { billOf } from "../../../scripts/image/bill.ts";
import { contentsOf, contentsText } from "../../../scripts/image/contents.ts";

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
