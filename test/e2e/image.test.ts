// The full image as it was built: each file has a purpose, and its bill of materials is complete.
// Also the minimal image on Deno; minimal-image.test.ts covers it on Node.js.

import { globSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import t from "tap";
import { contentsOf } from "../../scripts/image/contents.ts";
import { checkMinimalImage } from "./minimal-image.ts";
import { unpackImage } from "./unpacked-image.ts";

t.test("the full image", async (t) => {
  const { bill, listing, root } = await unpackImage(t, "operator");
  const { parts, useless } = contentsOf(listing);
  t.strictSame(useless, [], "each file has a purpose");
  t.ok(parts.length > 8, parts.map(({ what }) => what).join("; "));

  // Node.js caches each file with blanks in place of its types.
  const cache = Buffer.concat(
    globSync(`${root}/var/cache/node/*/*`).map((file) => readFileSync(file)),
  );
  for (const file of globSync("src/{main,commands/{config,verify,*/*}}.ts")) {
    const text = readFileSync(file, "utf8");
    const hasOnlyTypes = !/^(import|export) (?!type|interface)/m.test(text);
    if (hasOnlyTypes) continue;
    const [firstLine = ""] = text.split("\n");
    t.ok(cache.includes(firstLine), `no start has to strip the types from ${file}`);
  }

  const expected = {
    "mysql-operator": [
      ..."node mysql-shell libssl3t64 libatomic1".split(" "),
      ...readdirSync(join(root, "app/node_modules")).filter((name) => /^\w/.test(name)),
    ],
    node: ["v8", "openssl", "uv"],
    "mysql-shell": process.env["REAL_MYSQLSH"] ? [] : ["node", "mysql2"],
  };
  for (const [holder, names] of Object.entries(expected)) {
    const listed = bill.filter(({ version, within }) => within === holder && /^\d/.test(version));
    const missing = names.filter((name) => !listed.some((part) => part.name === name));
    t.strictSame(missing, [], `the bill of materials has the parts of ${holder}`);
  }
});

t.test("the minimal image on Deno", async (t) => {
  const image = await unpackImage(t, "operator-minimal-deno");
  checkMinimalImage(t, image, {
    runtime: "deno",
    denied: "NotCapable",
    unrestricted: ["run", "-A"],
  });
});
