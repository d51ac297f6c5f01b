// Runs during the image build and prints the software bill of materials as SPDX 2.3 JSON.
//
// Usage: bill.ts APP FILES. APP is the folder with package.json and node_modules. FILES is the list
// of system packages from deploy/collect-files.sh: name, version and license, separated by tabs.

import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";

export type Part = {
  readonly name: string;
  readonly version: string;
  /** The license as the package declares it. */
  readonly license?: string | undefined;
  /** https://github.com/package-url/purl-spec */
  readonly purl?: string | undefined;
};

const UNKNOWN = "NOASSERTION";

/** Pure: the same parts and time give the same document. */
export function billOf(image: Part, parts: readonly Part[], created: string): object {
  const idOf = ({ name, version }: Part) =>
    `SPDXRef-${`${name}-${version}`.replace(/[^A-Za-z0-9.]+/g, "-").replace(/^-/, "")}`;
  const packageOf = (part: Part) => ({
    SPDXID: idOf(part),
    name: part.name,
    versionInfo: part.version,
    downloadLocation: UNKNOWN,
    filesAnalyzed: false,
    licenseConcluded: UNKNOWN,
    // A distribution's free-form license text is not a valid SPDX identifier.
    licenseDeclared: /^[A-Za-z0-9.+-]+$/.test(part.license ?? "") ? part.license : UNKNOWN,
    ...(part.license !== undefined && { licenseComments: part.license }),
    copyrightText: UNKNOWN,
    ...(part.purl !== undefined && {
      externalRefs: [{
        referenceCategory: "PACKAGE-MANAGER",
        referenceType: "purl",
        referenceLocator: part.purl,
      }],
    }),
  });
  const packages = [image, ...parts].map(packageOf);
  const hash = createHash("sha256").update(JSON.stringify(packages)).digest("hex");
  return {
    spdxVersion: "SPDX-2.3",
    dataLicense: "CC0-1.0",
    SPDXID: "SPDXRef-DOCUMENT",
    name: `${image.name}-${image.version}`,
    documentNamespace: `https://spdx.org/spdxdocs/${image.name}-${image.version}-${hash}`,
    creationInfo: { created, creators: [`Tool: ${image.name}-bill`] },
    packages,
    relationships: [
      {
        spdxElementId: "SPDXRef-DOCUMENT",
        relationshipType: "DESCRIBES",
        relatedSpdxElement: idOf(image),
      },
      ...parts.map((part) => ({
        spdxElementId: idOf(image),
        relationshipType: "CONTAINS",
        relatedSpdxElement: idOf(part),
      })),
    ],
  };
}

type Manifest = { readonly name: string; readonly version: string; readonly license?: string };
const manifestIn = (folder: string): Manifest =>
  JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Manifest;

/** Lists the packages in a node_modules folder, including nested ones. */
function npmPackages(folder: string): Part[] {
  const names = readdirSync(folder).filter((name) => !name.startsWith("."));
  const scoped = names.flatMap((name) =>
    name.startsWith("@") ? readdirSync(join(folder, name)).map((own) => `${name}/${own}`) : [name]
  );
  return scoped.flatMap((path) => {
    const { name, version, license } = manifestIn(join(folder, path));
    const purl = `pkg:npm/${name.replace("@", "%40")}@${version}`;
    const own = join(folder, path, "node_modules");
    const inner = readdirSync(join(folder, path)).includes("node_modules") ? npmPackages(own) : [];
    return [{ name, version, license, purl }, ...inner];
  });
}

function systemPackages(file: string): Part[] {
  const lines = [...new Set(readFileSync(file, "utf8").split("\n"))].filter((line) => line !== "");
  return lines.toSorted().map((line) => {
    const [name = "", version = "", license = ""] = line.split("\t");
    return { name, version, license: license === "" ? undefined : license };
  });
}

if (import.meta.main) {
  const [app = "", files = ""] = process.argv.slice(2);
  const { SOURCE_DATE_EPOCH: epoch } = process.env;
  const at = epoch === undefined ? new Date() : new Date(Number(epoch) * 1000);
  const { name, version, license } = manifestIn(app);
  const parts = [...systemPackages(files), ...npmPackages(join(app, "node_modules"))];
  const bill = billOf({ name, version, license }, parts, at.toISOString().replace(/\.\d+/, ""));
  process.stdout.write(`${JSON.stringify(bill, null, 1)}\n`);
}
