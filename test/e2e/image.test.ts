// The image as it was built: nothing in it serves nothing, and its bill of materials names what is in it.

import { execFile } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { promisify } from "node:util";
import t from "tap";
import { contentsOf } from "../../scripts/image/contents.ts";

const run = async (script: string, ...args: string[]): Promise<string> => {
  const limits = { maxBuffer: 1 << 28, timeout: 300_000 };
  return (await promisify(execFile)(
    "bash",
    ["-euo", "pipefail", "-c", script, "bash", ...args],
    limits,
  ))
    .stdout;
};

t.test("the operator's image", async (t) => {
  const archive = (await run("fixtures/images/build.sh operator")).trim().split("\n").at(-1) ?? "";
  const read = async (path: string): Promise<unknown> =>
    JSON.parse(await run('tar -xOf "$1" "$2"', archive, path));
  const blob = ({ digest }: { digest: string }) => `blobs/${digest.replace(":", "/")}`;
  type Index = { manifests: [{ digest: string }] };
  const [first] = (await read("index.json") as Index).manifests;
  const { layers } = await read(blob(first)) as { layers: { digest: string }[] };
  const listings = await Promise.all(
    layers.map((layer) => run('tar -xOf "$1" "$2" | gzip -dcf | tar -tv', archive, blob(layer))),
  );
  const { parts, useless } = contentsOf(listings.join(""));
  t.strictSame(useless, [], "everything serves something");
  t.ok(parts.length > 8, parts.map(({ what }) => what).join("; "));
  // Node.js keeps each file there with blanks in place of its types.
  const cached = layers[listings.findLastIndex((listing) => listing.includes("var/cache/node/"))];
  const cache = await run('tar -xOf "$1" "$2" | gzip -dcf', archive, blob(cached!));
  for (const file of globSync("src/{main,cli/config,run-*}.ts")) {
    const [firstLine = ""] = readFileSync(file, "utf8").split("\n");
    t.ok(cache.includes(firstLine), `no start has to strip the types from ${file}`);
  }
  const name = "usr/share/sbom/mysql-operator.spdx.json";
  const holder = layers[listings.findIndex((listing) => listing.includes(name))];
  const text = await run(
    'tar -xOf "$1" "$2" | gzip -dcf | tar -xO "$3"',
    archive,
    blob(holder!),
    name,
  );
  type Bill = { packages: { name: string; versionInfo: string }[] };
  const known = new Map(
    (JSON.parse(text) as Bill).packages.map((one) => [one.name, one.versionInfo]),
  );
  for (const part of ["mysql-operator", "undici", "node", "mysql-shell", "libssl3t64"]) {
    t.match(known.get(part), /^\d/, part);
  }
});
