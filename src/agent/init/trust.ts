// Finds the CA with which the programs in a member's or a Job's Pod verify the members.

import { existsSync, readFileSync } from "node:fs";
import { CERTIFICATE_SOURCES_FILE, type CertificateSource } from "../../api/agent/pod-paths.ts";

export type TrustPlace = {
  readonly tlsDirectory: string;
  readonly caDirectory?: string | undefined;
  readonly configDirectory?: string | undefined;
};

/**
 * The mounted ca.crt, of spec.sslSecret or of the generated CA. Undefined if the Pod has neither.
 */
export function findMountedCa(
  { caDirectory, tlsDirectory }: TrustPlace,
): { readonly file: string; readonly source: CertificateSource } | undefined {
  const given = { file: `${tlsDirectory}/ca.crt`, source: "given" } as const;
  const generated = { file: `${caDirectory}/ca.crt`, source: "generated" } as const;
  return [given, generated].find(({ file }) => existsSync(file));
}

/**
 * The mounted ca.crt, unless a rolling restart is changing where the members' certificates come
 * from. Their Pods then have no CA in common, and a restarted member could never rejoin.
 */
export function findVerifyingCaFile(place: TrustPlace): string | undefined {
  const mounted = findMountedCa(place);
  const sources = readSmallFile(`${place.configDirectory}/${CERTIFICATE_SOURCES_FILE}`);
  return sources === "" || sources === mounted?.source ? mounted?.file : undefined;
}

/**
 * Reads a small file on a memory-backed volume. Returns "" if the file does not exist. The read is
 * synchronous because it is frequent, and Node's thread pool would cost more than the read itself.
 */
export function readSmallFile(file: string): string {
  return existsSync(file) ? readFileSync(file, "utf8") : "";
}
