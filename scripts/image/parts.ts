// Finds the software in an image's files, for its bill of materials: system packages, npm packages,
// and what the runtime and MySQL Shell bundle.

import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";

export type Part = {
  readonly name: string;
  /** Empty if the files do not record it. */
  readonly version: string;
  /** The license as the package declares it. */
  readonly license?: string | undefined;
  /** https://github.com/package-url/purl-spec */
  readonly purl?: string | undefined;
  /** The part that bundles this one. */
  readonly within?: Part | undefined;
};

const SHELL_FOLDERS = ["lib", "lib64", "libexec", "share"].map((name) => `usr/${name}/mysqlsh`);
/** Entries of process.versions and Deno.version that are not bundled software. */
const NOT_BUNDLED = ["node", "deno", "modules", "napi"];

const read = (...path: string[]): string =>
  existsSync(join(...path)) ? readFileSync(join(...path), "utf8") : "";

export const manifestIn = (folder: string): Part =>
  JSON.parse(read(folder, "package.json")) as Part;

/** `app` holds node_modules, and `files` is the output folder of deploy/collect-files.sh. */
export function partsOfImage(app: string, files: string): Part[] {
  const system = systemPackages(read(files, "usr/share/sbom/packages"));
  const bundled = system.flatMap((part) => {
    if (part.name === "node" || part.name === "deno") {
      return bundledIn(part, versionsOf(join(files, "usr/local/bin", part.name)));
    }
    if (!part.name.startsWith("mysql-shell")) return [];
    return SHELL_FOLDERS.map((folder) => join(files, folder)).filter(existsSync)
      .flatMap((folder) => shellParts(folder, part));
  });
  return [...system, ...bundled, ...npmPackages(join(app, "node_modules"))];
}

/** Each line has a name, a version and a license, separated by tabs. */
function systemPackages(list: string): Part[] {
  return list.split("\n").filter((line) => line !== "").toSorted().map((line) => {
    const [name = "", version = "", license = ""] = line.split("\t");
    return { name, version, license: license === "" ? undefined : license };
  });
}

/** Lists the packages in a node_modules folder, including nested ones. */
function npmPackages(folder: string, within?: Part): Part[] {
  if (!existsSync(folder)) return [];
  const names = readdirSync(folder).filter((name) => !name.startsWith("."));
  const scoped = names.flatMap((name) =>
    name.startsWith("@") ? readdirSync(join(folder, name)).map((own) => `${name}/${own}`) : [name]
  );
  return scoped.flatMap((path) => {
    const { name, version, license } = manifestIn(join(folder, path));
    const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
    const nested = npmPackages(join(folder, path, "node_modules"), within);
    return [{ name, version, license, purl, within }, ...nested];
  });
}

/** Asks Node.js or Deno for the versions of itself and of the libraries that it is linked with. */
function versionsOf(program: string): Record<string, string> {
  const args = basename(program) === "deno"
    ? ["eval", "--no-config", "console.log(JSON.stringify(Deno.version))"]
    : ["--print", "JSON.stringify(process.versions)"];
  return JSON.parse(execFileSync(program, args, { encoding: "utf8", timeout: 120_000 }));
}

function bundledIn(within: Part, versions: Record<string, string>): Part[] {
  return Object.entries(versions)
    .filter(([name, version]) => version !== "" && !NOT_BUNDLED.includes(name))
    .map(([name, version]) => ({ name, version, within }));
}

/** Lists what one of MySQL Shell's folders bundles, at any depth. */
function shellParts(folder: string, within: Part): Part[] {
  const parent = basename(folder);
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry): Part[] => {
    const { name } = entry;
    const path = join(folder, name);
    if (name === "node_modules") return npmPackages(path, within);
    if (/\.(dist|egg)-info$/.test(name)) {
      const text = entry.isFile() ? read(path) : read(path, "METADATA") || read(path, "PKG-INFO");
      return [pythonPackage(text, within)];
    }
    if (entry.isDirectory()) return [...folderParts(path, within), ...shellParts(path, within)];
    if (!entry.isFile()) return [];
    if (name === "node" && parent === "bin") {
      const versions = versionsOf(path);
      const node = { name, version: versions["node"] ?? "", license: "MIT", within };
      return [node, ...bundledIn(node, versions)];
    }
    // pip lists the packages that it vendors in this file.
    if (name === "vendor.txt") {
      return [...read(path).matchAll(/^\s*([\w.-]+)==(\S+)/gm)]
        .map(([, name, version]) => pythonPackage(`Name: ${name}\nVersion: ${version}`, within));
    }
    if (basename(dirname(folder)) === "libexec") return [{ name, version: "", within }];
    // An extension module belongs to Python or to its package. Any other library is its own part,
    // with the version in its file name.
    const [, library, version = ""] = /^(.+?)\.so(?:\.(.+))?$/.exec(name) ?? [];
    const isModule = /\.(cpython-[^.]+|abi3)\.so$/.test(name) || parent === "lib-dynload";
    return library === undefined || isModule ? [] : [{ name: library, version, within }];
  });
}

/** The part that a folder is by itself: Python, a plugin, or a Python package without metadata. */
function folderParts(path: string, within: Part): Part[] {
  const [name, parent] = [basename(path), dirname(path)];
  if (/^python\d/.test(name) && existsSync(join(path, "os.py"))) {
    const header = read(parent, "../include", name, "patchlevel.h");
    const version = /define\s+PY_VERSION\s+"(.+?)"/.exec(header)?.[1] ?? name.replace("python", "");
    return [{ name: "python", version, license: "Python-2.0", within }];
  }
  if (name === "__pycache__") return [];
  if (/\/mysqlsh\/(plugins|python-packages)$/.test(parent)) {
    return [{ name, version: within.version, within }];
  }
  if (basename(parent) !== "site-packages") return [];
  const isRecorded = readdirSync(parent).filter((other) => /\.(dist|egg)-info$/.test(other))
    .flatMap((info) => ["RECORD", "top_level.txt"].map((list) => read(parent, info, list)))
    .some((list) => list.split("\n").some((line) => line.split("/")[0] === name));
  return isRecorded ? [] : [{ name, version: "", within }];
}

function pythonPackage(metadata: string, within: Part): Part {
  const [headers = ""] = metadata.split(/\r?\n\r?\n/);
  const field = (key: string) => new RegExp(`^${key}: *(.+)$`, "m").exec(headers)?.[1]?.trim();
  const [name, version] = [field("Name"), field("Version")];
  if (!name || !version) throw new Error(`a Python package has no name or version: ${headers}`);
  const purl = `pkg:pypi/${name.toLowerCase().replaceAll("_", "-")}@${version}`;
  return { name, version, license: field("License-Expression") ?? field("License"), purl, within };
}
