// Unpacks an image of fixtures/images/build.sh, and runs its programs without a cluster.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Test } from "tap";
import { type Result, run } from "./kubectl.ts";

export type UnpackedImage = {
  /** The folder with the image's files. */
  readonly root: string;
  /** The output of `tar -tv` for all layers. */
  readonly listing: string;
  readonly entrypoint: readonly string[];
  /** Each package of the bill of materials, with the name of the package that contains it. */
  readonly bill: readonly { name: string; version: string; within: string }[];
  /** Runs a program with the image's files, user and environment, and without a network. */
  run(argv: readonly string[], env?: Readonly<Record<string, string>>): Promise<Result>;
};

type Digest = { digest: string };
type Bill = {
  packages: { SPDXID: string; name: string; versionInfo: string }[];
  relationships: { spdxElementId: string; relatedSpdxElement: string }[];
};

const readJson = <T>(path: string): T => JSON.parse(readFileSync(path, "utf8")) as T;

async function outputOf(...argv: string[]): Promise<string> {
  const { status, stderr, stdout } = await run(argv, { limitMs: 900_000 });
  if (status !== 0) throw new Error(`${argv.join(" ")}: ${stderr}`);
  return stdout.trim();
}

export async function unpackImage(t: Test, name: string): Promise<UnpackedImage> {
  const folder = mkdtempSync(join(tmpdir(), "image-"));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  await outputOf("tar", "-xf", await outputOf("fixtures/images/build.sh", name), "-C", folder);
  const blob = ({ digest }: Digest) => join(folder, "blobs", digest.replace(":", "/"));
  const { manifests } = readJson<{ manifests: [Digest] }>(join(folder, "index.json"));
  const manifest = readJson<{ config: Digest; layers: Digest[] }>(blob(manifests[0]));
  type Config = { config: { Entrypoint: string[]; Env: string[]; User: string } };
  const { config } = readJson<Config>(blob(manifest.config));

  const root = join(folder, "root");
  await outputOf("mkdir", "-m", "755", root, join(root, "proc"));
  let listing = "";
  for (const layer of manifest.layers) {
    listing += `${await outputOf("tar", "--numeric-owner", "-xvvf", blob(layer), "-C", root)}\n`;
  }
  const [uid, gid] = config.User.split(":");
  // `timeout` is process 1 of the namespace, so its exit ends everything that the program started.
  const isolate = "unshare --net --pid --kill-child timeout --signal=KILL 60 env -i".split(" ");
  const enter = [
    await outputOf("sh", "-c", "command -v unshare"),
    ...["--mount-proc", `--root=${root}`, `--setuid=${uid}`, `--setgid=${gid}`],
  ];
  return {
    root,
    listing,
    entrypoint: config.Entrypoint,
    bill: packagesOf(readJson<Bill>(join(root, "usr/share/sbom/mysql-operator.spdx.json"))),
    run(argv, env = {}) {
      const variables = [...config.Env, ...Object.entries(env).map((pair) => pair.join("="))];
      return run([...isolate, ...variables, ...enter, ...argv], { limitMs: 120_000 });
    },
  };
}

function packagesOf({ packages, relationships }: Bill): UnpackedImage["bill"] {
  return packages.map(({ SPDXID, name, versionInfo }) => {
    const holder = relationships.find((one) => one.relatedSpdxElement === SPDXID)?.spdxElementId;
    const within = packages.find((one) => one.SPDXID === holder)?.name ?? "";
    return { name, version: versionInfo, within };
  });
}
