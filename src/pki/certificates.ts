// Creates a Cluster's certificate authority (CA) and its servers' certificates, with ECDSA P-256
// keys. node:crypto makes the keys and signatures, but cannot assemble a certificate (RFC 5280).

import { createPublicKey, generateKeyPairSync, randomBytes, sign } from "node:crypto";
import { sha256 } from "../base/hash.ts";
import { Secret } from "../base/secret.ts";
import * as der from "./der.ts";

/** A certificate and its private key, both in PEM. */
export type Authority = { readonly certificate: string; readonly key: Secret };

export type ServerCertificateRequest = {
  readonly authority: Authority;
  readonly key: Secret;
  readonly dnsNames: readonly string[];
  /** IP addresses as bytes, besides 127.0.0.1. */
  readonly addresses?: readonly (readonly number[])[];
  readonly now: number;
};

const DAY_MS = 86_400_000;
const AUTHORITY_LIFETIME_MS = 20 * 365 * DAY_MS;
export const SERVER_LIFETIME_MS = 90 * DAY_MS;

const OID = {
  commonName: "2.5.4.3",
  subjectKeyId: "2.5.29.14",
  keyUsage: "2.5.29.15",
  subjectAltName: "2.5.29.17",
  basicConstraints: "2.5.29.19",
  authorityKeyId: "2.5.29.35",
  extendedKeyUsage: "2.5.29.37",
  serverAuth: "1.3.6.1.5.5.7.3.1",
  clientAuth: "1.3.6.1.5.5.7.3.2",
  ecdsaWithSha256: "1.2.840.10045.4.3.2",
} as const;

/** The context-specific tags of the fields that are used. */
const TAG = { version: 0xa0, extensions: 0xa3, keyId: 0x80, dnsName: 0x82, address: 0x87 } as const;
const DIGITAL_SIGNATURE = der.bitString(Buffer.of(0x80), 7);
const CERTIFICATE_SIGNING = der.bitString(Buffer.of(0x04), 2);

/** Splits a PEM bundle. Each certificate ends with a newline. */
export function splitCertificates(bundle: string): string[] {
  const found = bundle.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? [];
  return found.map((pem) => `${pem}\n`);
}

export function generateKey(): Secret {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  return new Secret(String(privateKey.export({ type: "pkcs8", format: "pem" })));
}

export function generateAuthority(now: number): Authority {
  const key = generateKey();
  const extensions = [
    extension(OID.basicConstraints, der.sequence(der.TRUE, der.integer(Buffer.of(0))), true),
    extension(OID.keyUsage, CERTIFICATE_SIGNING, true),
    extension(OID.subjectKeyId, der.octetString(keyIdOf(key))),
  ];
  const lifetimeMs = AUTHORITY_LIFETIME_MS;
  const subject = authorityNameOf(key);
  return { key, certificate: issue({ issuer: key, key, subject, extensions, now, lifetimeMs }) };
}

/** Group Replication also presents the certificate as a client, so it allows both uses. */
export function issueServerCertificate(request: ServerCertificateRequest): string {
  const { authority: { key: issuer }, dnsNames, key, now } = request;
  const names = dnsNames.map((name) => der.element(TAG.dnsName, Buffer.from(name)));
  const addresses = [[127, 0, 0, 1], ...request.addresses ?? []].map((bytes) =>
    der.element(TAG.address, Buffer.from(bytes))
  );
  const uses = [OID.serverAuth, OID.clientAuth].map(der.objectId);
  const extensions = [
    extension(OID.basicConstraints, der.sequence(), true),
    extension(OID.keyUsage, DIGITAL_SIGNATURE, true),
    extension(OID.extendedKeyUsage, der.sequence(...uses)),
    extension(OID.subjectAltName, der.sequence(...names, ...addresses)),
    extension(OID.authorityKeyId, der.sequence(der.element(TAG.keyId, keyIdOf(issuer)))),
  ];
  const subject = nameOf(dnsNames[0] ?? "");
  return issue({ issuer, key, subject, extensions, now, lifetimeMs: SERVER_LIFETIME_MS });
}

type Issuance = {
  readonly issuer: Secret;
  readonly key: Secret;
  readonly subject: Buffer;
  readonly extensions: readonly Buffer[];
  readonly now: number;
  readonly lifetimeMs: number;
};

function issue({ extensions, issuer, key, lifetimeMs, now, subject }: Issuance): string {
  const algorithm = der.sequence(der.objectId(OID.ecdsaWithSha256));
  const content = der.sequence(
    der.element(TAG.version, der.integer(Buffer.of(2))), // 2 stands for version 3
    der.integer(Buffer.concat([Buffer.of(1), randomBytes(15)])),
    algorithm,
    authorityNameOf(issuer),
    // The certificate is valid from a day ago, for clients whose clock is behind.
    der.sequence(der.time(now - DAY_MS), der.time(now + lifetimeMs)),
    subject,
    publicKeyOf(key),
    der.element(TAG.extensions, der.sequence(...extensions)),
  );
  const signature = der.bitString(sign("sha256", content, issuer.reveal()));
  const lines = der.sequence(content, algorithm, signature).toString("base64").match(/.{1,64}/g);
  return `-----BEGIN CERTIFICATE-----\n${lines?.join("\n")}\n-----END CERTIFICATE-----\n`;
}

function extension(id: string, value: Buffer, isCritical = false): Buffer {
  return der.sequence(der.objectId(id), ...isCritical ? [der.TRUE] : [], der.octetString(value));
}

function publicKeyOf(key: Secret): Buffer {
  return createPublicKey(key.reveal()).export({ type: "spki", format: "der" });
}

const keyIdOf = (key: Secret): Buffer => Buffer.from(sha256(publicKeyOf(key)).slice(0, 40), "hex");

function nameOf(commonName: string): Buffer {
  return der.sequence(
    der.set(der.sequence(der.objectId(OID.commonName), der.utf8String(commonName))),
  );
}

/** The name follows from the key, so it is unique, and issuing needs no certificate parser. */
function authorityNameOf(key: Secret): Buffer {
  return nameOf(`mysql-operator CA ${keyIdOf(key).toString("hex").slice(0, 16)}`);
}
