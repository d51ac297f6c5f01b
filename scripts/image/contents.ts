// Summarises the operator image's files by purpose and size, and fails if a file has no known
// purpose. It reads a tar listing from standard input:
//
//   docker export $(docker create IMAGE) | tar -tv | node scripts/image/contents.ts

import process from "node:process";
import { text } from "node:stream/consumers";

/** First match wins; paths as in the image. */
export const PURPOSES: readonly { readonly files: RegExp; readonly what: string }[] = [
  { files: /^app\/src\//, what: "the operator, the agent and the programs for backups" },
  { files: /^app\/node_modules\//, what: "the npm packages" },
  { files: /^(app\/(package|deno)\.json|app\/LICENSE)$/, what: "version and license" },
  { files: /^usr\/local\/(bin\/(node|deno)|lib\/)/, what: "the runtime" },
  { files: /^var\/cache\/node\//, what: "the compile cache, for a fast start" },
  {
    files: /^usr\/(bin\/mysqlsh$|(lib|lib64|libexec|share)\/mysqlsh\/)/,
    what: "MySQL Shell: used by the agents to manage the group",
  },
  { files: /^usr\/bin\/mysqladmin$/, what: "mysqladmin: used by the agents to ping mysqld" },
  {
    files: /^usr\/bin\/(mysql|mysqldump)$/,
    what: "mysqldump and mysql: logical backups and their restore",
  },
  { files: /^(usr\/)?lib(64)?\/.*\.so(\.|$)/, what: "libraries that these programs need" },
  { files: /^etc\/(ssl|pki)\//, what: "certificate authorities, for backup storage" },
  { files: /^etc\/(passwd|group)$/, what: "the account that the programs run as" },
  { files: /^usr\/share\/sbom\//, what: "the bill of materials (SPDX)" },
];

export type Contents = {
  readonly parts: readonly {
    readonly what: string;
    readonly files: number;
    readonly bytes: number;
  }[];
  /** The paths of files without a known purpose. */
  readonly useless: readonly string[];
};

/** `listing` is the output of `tar -tv`. */
export function contentsOf(listing: string): Contents {
  const useless: string[] = [];
  const sums = new Map<string, { files: number; bytes: number }>();
  for (const line of listing.split("\n")) {
    const [, kind, size = "", name = ""] =
      /^(\S)\S* +\S+ +(\d+) +\S+ +\S+ +(?:\.?\/)?(.*?)(?: (?:->|link to) .*)?$/.exec(line) ?? [];
    if (kind === undefined || kind === "d") continue;
    const purpose = PURPOSES.find(({ files }) => files.test(name));
    if (purpose === undefined) {
      useless.push(name);
      continue;
    }
    const sum = sums.get(purpose.what) ?? { files: 0, bytes: 0 };
    sums.set(purpose.what, { files: sum.files + 1, bytes: sum.bytes + Number(size) });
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
  const contents = contentsOf(await text(process.stdin));
  process.stdout.write(contentsText(contents));
  process.exitCode = contents.useless.length > 0 || contents.parts.length === 0 ? 1 : 0;
}
