// Issues and renews mysqld's certificate, if the Pod mounts the Cluster's certificate authority.
// Each Pod has its own key, which stays in a memory volume. mysqld cannot read the authority's key.

import { X509Certificate } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile } from "node:fs/promises";
import { parseAddressBytes } from "../../api/address-block.ts";
import { primaryServiceName, readableServiceName, replicasServiceName } from "../../api/names.ts";
import { Secret } from "../../base/secret.ts";
import { generateKey, issueServerCertificate, SERVER_LIFETIME_MS } from "../../pki/certificates.ts";
import { type Identity, ownEndpoint } from "../settings.ts";
import { readOptionalFile, replaceFile } from "./files.ts";

export type CertificatePlace = { readonly caDirectory?: string; readonly runDirectory: string };

/** The directory with the issued ca.crt, tls.crt and tls.key. Undefined if the Pod has no CA. */
export function issuedTlsDirectory(
  { caDirectory, runDirectory }: CertificatePlace,
): string | undefined {
  return caDirectory !== undefined && existsSync(caDirectory) ? `${runDirectory}/tls` : undefined;
}

/** Pure: every spelling of the names under which clients reach this member. */
export function serverNamesOf(identity: Identity): string[] {
  const { clusterName, podName } = identity;
  // The host is POD.CLUSTER.NAMESPACE.svc.DOMAIN.
  const [, , namespace, ...domain] = ownEndpoint(identity).host.split(".");
  const suffixes = ["", `.${namespace}`, `.${namespace}.svc`, `.${namespace}.${domain.join(".")}`];
  const services = [
    primaryServiceName(clusterName),
    replicasServiceName(clusterName),
    readableServiceName(clusterName),
    clusterName,
  ];
  return [...services, `${podName}.${clusterName}`]
    .flatMap((name) => suffixes.map((suffix) => name + suffix)).concat("localhost");
}

/**
 * Issues a certificate if there is none, if the authority or the names have changed, or if less than
 * a third of the lifetime is left. Does nothing in a Pod without an authority. The first certificate
 * in ca.crt is the issuer's. While `extraNames` is unknown, the previous names stay.
 */
export async function renewServerCertificate(
  place: CertificatePlace & {
    readonly identity: Identity;
    readonly extraNames?: readonly string[] | undefined;
  },
  now: number,
): Promise<void> {
  const directory = issuedTlsDirectory(place);
  if (directory === undefined) return;
  const [certificate = "", authorityKey = ""] = await Promise.all(
    ["ca.crt", "ca.key"].map((name) => readFile(`${place.caDirectory}/${name}`, "utf8")),
  );
  const [ca, current = "", ownKey = "", listed] = await Promise.all(
    ["ca.crt", "tls.crt", "tls.key", "names"].map((name) =>
      readOptionalFile(`${directory}/${name}`)
    ),
  );
  const extraNames = place.extraNames ?? listed?.split("\n") ?? [];
  const names = [...new Set([...serverNamesOf(place.identity), ...extraNames])];
  const isCurrent = ca === certificate && listed === names.join("\n");
  if (isCurrent && ownKey !== "" && expiryOf(current) - now > SERVER_LIFETIME_MS / 3) {
    return;
  }
  // The key is kept, so that the certificate and the key match whenever mysqld reads them.
  const key = ownKey === "" ? generateKey() : new Secret(ownKey);
  const authority = { certificate, key: new Secret(authorityKey) };
  const dnsNames = names.filter((name) => parseAddressBytes(name) === undefined);
  const addresses = names.map(parseAddressBytes).filter((bytes) => bytes !== undefined);
  const issued = issueServerCertificate({ authority, key, dnsNames, addresses, now });
  // The two files can differ for a moment while the kubelet replaces them.
  if (!new X509Certificate(issued).verify(new X509Certificate(certificate).publicKey)) {
    throw new Error("ca.crt and ca.key of the Cluster's certificate authority do not match");
  }
  await mkdir(directory, { recursive: true });
  await replaceFile(`${directory}/tls.key`, key.reveal(), 0o600);
  await replaceFile(`${directory}/tls.crt`, issued, 0o644);
  await replaceFile(`${directory}/ca.crt`, certificate, 0o644);
  await replaceFile(`${directory}/names`, names.join("\n"), 0o644);
}

function expiryOf(certificate: string): number {
  return certificate === "" ? 0 : Date.parse(new X509Certificate(certificate).validTo);
}
