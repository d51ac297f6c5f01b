// Summarises an image's files by purpose and size, and fails if a file has no known
// purpose. It reads a tar listing from standard input:
//
//   docker export $(docker create IMAGE) | tar -tv | node scripts/image/contents.ts [--minimal]

import process from "node:process";
import { text } from "node:stream/consumers";

/** First match wins; paths as in the image. */
type Purposes = readonly { readonly files: RegExp; readonly what: string }[];

const IN_BOTH_IMAGES: Purposes = [
  { files: /^(app\/(package|deno)\.json|app\/LICENSE)$/, what: "version and license" },
  { files: /^usr\/local\/(bin\/(node|deno)|lib\/)/, what: "the runtime" },
  { files: /^var\/cache\/node\//, what: "the compile cache, for a fast start" },
  { files: /^(usr\/)?lib(64)?\/.*\.so(\.|$)/, what: "libraries that these programs need" },
  { files: /^etc\/(passwd|group)$/, what: "the account that the programs run as" },
  { files: /^usr\/share\/sbom\//, what: "the bill of materials (SPDX)" },
];

export const PURPOSES: Purposes = [
  { files: /^app\/src\//, what: "the operator, the agent and the programs for backups" },
  { files: /^app\/node_modules\//, what: "the npm packages" },
  {
    files: /^usr\/(bin\/mysqlsh$|(lib|lib64|libexec|share)\/mysqlsh\/)/,
    what: "MySQL Shell: used by the agents to manage the group",
  },
  { files: /^usr\/bin\/mysqladmin$/, what: "mysqladmin: used by the agents to ping mysqld" },
  { files: /^etc\/(ssl|pki)\//, what: "certificate authorities, for backup storage" },
  { files: /^etc\/nsswitch\.conf$/, what: "the order of name lookups: /etc/hosts before DNS" },
  ...IN_BOTH_IMAGES,
];

export const MINIMAL_PURPOSES: Purposes = [
  {
    files:
      /^app\/src\/((main|commands\/(config|prefer-speed|.*flags))\.ts$|(access|api|base|commands\/operator|controllers|kube|mysql|pki|runtime)\/)/,
    what: "the operator",
  },
  { files: /^app\/node_modules\/(croner|undici|yaml|zod)\//, what: "the npm packages" },
  ...IN_BOTH_IMAGES,
];

/** What Docker adds to every container: empty files, and the link etc/mtab. */
const ADDED_BY_DOCKER = /^(\.dockerenv|dev\/console|etc\/(hostname|hosts|mtab|resolv\.conf))$/;

export type Contents = {
  readonly parts: readonly {
    readonly what: string;
    readonly files: number;
    readonly bytes: number;
  }[];
  /** The paths of files without a known purpose. */
  readonly useless: readonly string[];
};

export type ImageFile = {
  readonly name: string;
  readonly size: number;
  readonly isExecutable: boolean;
};

/** Lists everything but folders. `listing` is the output of `tar -tv`. */
export function filesOf(listing: string): ImageFile[] {
  return listing.split("\n").flatMap((line) => {
    const [, mode, size = "", name = ""] =
      /^(\S+) +\S+ +(\d+) +\S+ +\S+ +(?:\.?\/)?(.*?)(?: (?:->|link to) .*)?$/.exec(line) ?? [];
    if (mode === undefined || mode.startsWith("d")) return [];
    return [{ name, size: Number(size), isExecutable: mode.includes("x") }];
  });
}

/** Only a container has `.dockerenv`. A file that has content always comes from the image. */
function withoutDockerFiles(files: readonly ImageFile[]): readonly ImageFile[] {
  if (!files.some(({ name }) => name === ".dockerenv")) return files;
  return files.filter(({ name, size }) => size > 0 || !ADDED_BY_DOCKER.test(name));
}

export function contentsOf(listing: string, purposes: Purposes = PURPOSES): Contents {
  const useless: string[] = [];
  const sums = new Map<string, { files: number; bytes: number }>();
  for (const { name, size } of withoutDockerFiles(filesOf(listing))) {
    const purpose = purposes.find(({ files }) => files.test(name));
    if (purpose === undefined) {
      useless.push(name);
      continue;
    }
    const sum = sums.get(purpose.what) ?? { files: 0, bytes: 0 };
    sums.set(purpose.what, { files: sum.files + 1, bytes: sum.bytes + size });
  }
  const parts = [...sums].map(([what, sum]) => ({ what, ...sum }))
    .toSorted((a, b) => b.bytes - a.bytes);
  return { parts, useless };
}

export function contentsText({ parts, useless }: Contents): string {
  const row = (bytes: number, files: number, what: string) =>
    `${(bytes / 1e6).toFixed(1).padStart(7)} MB ${String(files).padStart(6)} files  ${what}\n`;
  const sum = (key: "bytes" | "files") => parts.reduce((total, part) => total + part[key], 0);
  return parts.map(({ bytes, files, what }) => row(bytes, files, what)).join("") +
    row(sum("bytes"), sum("files"), "total") +
    useless.map((name) => `no known purpose: ${name}\n`).join("");
}

if (import.meta.main) {
  const purposes = process.argv.includes("--minimal") ? MINIMAL_PURPOSES : PURPOSES;
  const contents = contentsOf(await text(process.stdin), purposes);
  process.stdout.write(contentsText(contents));
  process.exitCode = contents.useless.length > 0 || contents.parts.length === 0 ? 1 : 0;
}
