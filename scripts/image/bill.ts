// Runs during the image build and prints the software bill of materials as SPDX 2.3 JSON.
//
// Usage: bill.ts NAME APP FILES. NAME is the image's name. APP is the folder with package.json and
// node_modules. FILES is the output folder of deploy/collect-files.sh.

import { createHash } from "node:crypto";
import process from "node:process";
import { manifestIn, type Part, partsOfImage } from "./parts.ts";

const UNKNOWN = "NOASSERTION";

/** Pure: the same parts and time give the same document. */
export function billOf(image: Part, found: readonly Part[], created: string): object {
  const idOf = ({ name, version, within }: Part): string =>
    `${within ? idOf(within) : "SPDXRef"}-${
      `${name}-${version}`.replace(/[^A-Za-z0-9.]+/g, "-").replace(/^-/, "")
    }`;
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
  const parts = [...new Map(found.map((part) => [idOf(part), part])).values()];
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
        spdxElementId: idOf(part.within ?? image),
        relationshipType: "CONTAINS",
        relatedSpdxElement: idOf(part),
      })),
    ],
  };
}

if (import.meta.main) {
  const [name = "", app = "", files = ""] = process.argv.slice(2);
  const { SOURCE_DATE_EPOCH: epoch } = process.env;
  const at = epoch === undefined ? new Date() : new Date(Number(epoch) * 1000);
  const { version, license } = manifestIn(app);
  const parts = partsOfImage(app, files);
  const bill = billOf({ name, version, license }, parts, at.toISOString().replace(/\.\d+/, ""));
  process.stdout.write(`${JSON.stringify(bill, null, 1)}\n`);
}
