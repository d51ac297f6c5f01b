// Pure: renders a User's connection Secret, which follows the Service Binding specification, and
// finds what is outdated in an existing one. An update never changes the password.

import { z } from "zod";
import { MYSQL_PORT } from "../../api/agent/pod-paths.ts";
import { databaseGrantsOf, type UserSpec } from "../../api/application/user.ts";
import type { Secret } from "../../api/kinds.ts";
import {
  APP_MANAGED_BY_LABEL,
  CA_HASH_ANNOTATION,
  MANAGED_BY_VALUE,
  MANAGED_METADATA_ANNOTATION,
} from "../../api/labels.ts";
import {
  connectionSecretName,
  PASSWORD_KEY,
  primaryServiceName,
  readableServiceName,
  replicasServiceName,
} from "../../api/names.ts";
import { controllerRef, isControlledBy } from "../../api/owner.ts";
import { shortHash } from "../../base/hash.ts";
import { parseJson } from "../../base/json.ts";
import { passwordFromSecret, type Secret as SecretValue } from "../../base/secret.ts";
import type { KubeObject, OwnerReference } from "../../kube/object.ts";
import { splitCertificates } from "../../pki/certificates.ts";
import { decodeSecret, encodeSecretPatch, type SecretTexts } from "../secret-data.ts";
import type { Accepted } from "./accept.ts";

/** The certificates that clients need in order to verify the members. */
export type Trust = {
  /** The Cluster's ca.crt. Undefined if it has none, and "" while its Secret is missing. */
  readonly ca: string | undefined;
  /** True while a member still has another ca.crt. */
  readonly isChanging?: boolean;
  /** True while a member still has a self-signed certificate. */
  readonly isPartial?: boolean;
};

export type SecretUpdate = {
  /** A merge patch. */
  readonly body: object;
  /** The existing keys whose values are wrong. */
  readonly outdated: readonly string[];
};

const SECRET_TYPE = "servicebinding.io/mysql";
/** The two forms that the operator writes. Any other options are the user's. */
const OWN_MYSQL2_OPTIONS =
  /^\?ssl=%7B%22rejectUnauthorized%22%3A(false|true%2C%22ca%22%3A%22((?!%22).)*%22)%7D$/;

const managedKeysSchema = z.object({
  labels: z.array(z.string()),
  annotations: z.array(z.string()),
});

export const connectionSecretNameOf = ({ object, spec }: Accepted<UserSpec>): string =>
  spec.secret?.name ?? connectionSecretName(object.metadata.name);

/** A blocking owner reference would need a further permission. */
const ownersFor = (user: KubeObject): OwnerReference[] => [
  { ...controllerRef(user), blockOwnerDeletion: false },
];

/** The Service of an address such as main-primary.shop.svc, whatever its namespace. */
const serviceOf = (address = ""): string | undefined => /^([^.]+)\.[^.]+\.svc$/.exec(address)?.[1];

/**
 * True if the User owns the Secret, or if the operator wrote it for the User's account and it has
 * lost its owner, as in the restore of a namespace. deploy/operator/secrets.yaml has a similar rule.
 */
export function belongsTo(user: Accepted<UserSpec>, secret: Secret): boolean {
  if (secret.metadata.ownerReferences?.length) return isControlledBy(secret, user.object);
  const { host, provider, username } = decodeSecret(secret);
  const service = serviceOf(host);
  const isForOtherCluster = service?.endsWith(primaryServiceName("")) &&
    service !== primaryServiceName(user.spec.cluster.name);
  return secret.type === SECRET_TYPE && provider === MANAGED_BY_VALUE && username === user.name &&
    !isForOtherCluster;
}

export function renderConnectionSecret(
  user: Accepted<UserSpec>,
  generated: SecretValue,
  trust: Trust,
): Secret {
  const { object, spec } = user;
  const password = spec.passwordSecret ? {} : { [PASSWORD_KEY]: generated.reveal() };
  const values = { ...password, ...deriveValues(user, password, trust), certificates: trust.ca };
  return {
    apiVersion: "v1",
    kind: "Secret",
    metadata: {
      name: connectionSecretNameOf(user),
      namespace: object.metadata.namespace ?? "",
      ...renderMetadata(spec, trust.ca),
      ownerReferences: ownersFor(object),
    },
    type: SECRET_TYPE,
    stringData: Object.fromEntries(
      Object.entries(values).flatMap(([key, text]) => text ? [[key, text]] : []),
    ),
  };
}

export function planSecretUpdate(
  user: Accepted<UserSpec>,
  live: Secret,
  trust: Trust,
): SecretUpdate | undefined {
  const { annotations = {}, labels = {}, resourceVersion } = live.metadata;
  const present = decodeSecret(live);
  // Without the annotation, a user has added the certificates to a Cluster that has no CA.
  const keepsCertificates = trust.ca === "" || !trust.ca && !annotations[CA_HASH_ANNOTATION];
  const takesBack = !isControlledBy(live, user.object);
  const values = {
    ...deriveValues(user, takesBack ? withLocalAddresses(user, present) : present, trust),
    ...(!keepsCertificates && { certificates: deriveCertificates(present.certificates, trust) }),
  };
  const changed = Object.entries(values).filter(([key, text]) => present[key] !== text);
  const managed =
    managedKeysSchema.safeParse(parseJson(annotations[MANAGED_METADATA_ANNOTATION] ?? "")).data;
  const own = [MANAGED_METADATA_ANNOTATION, ...keepsCertificates ? [] : [CA_HASH_ANNOTATION]];
  const wanted = renderMetadata(user.spec, values.certificates);
  const maps = {
    labels: diffMaps(labels, wanted.labels, managed?.labels ?? []),
    annotations: diffMaps(annotations, wanted.annotations, [...own, ...managed?.annotations ?? []]),
  };
  const changesMaps = Object.keys({ ...maps.labels, ...maps.annotations }).length > 0;
  if (changed.length === 0 && !changesMaps && !takesBack) return undefined;
  const owners = takesBack && { ownerReferences: ownersFor(user.object) };
  return {
    body: {
      metadata: { resourceVersion, ...maps, ...owners },
      data: encodeSecretPatch(Object.fromEntries(changed)),
    },
    outdated: changed.map(([key]) => key).filter((key) => key in present),
  };
}

/** An address that a user has edited is kept, because it may lead through a proxy. */
export function listEditedAddresses(user: Accepted<UserSpec>, present: SecretTexts): string[] {
  return Object.entries(addressesOf(user)).filter(([key, text]) => (present[key] || text) !== text)
    .map(([key]) => key);
}

/** The copy of a Secret in another namespace must not lead its applications to the original. */
function withLocalAddresses(user: Accepted<UserSpec>, present: SecretTexts): SecretTexts {
  const local = Object.entries(addressesOf(user)).filter(([key, address]) => {
    const service = serviceOf(address);
    return service !== undefined && service === serviceOf(present[key]);
  });
  return { ...present, ...Object.fromEntries(local) };
}

function addressesOf({ object, spec: { cluster } }: Accepted<UserSpec>): SecretTexts {
  const suffix = `.${object.metadata.namespace}.svc`;
  return {
    host: primaryServiceName(cluster.name) + suffix,
    replicaHost: replicasServiceName(cluster.name) + suffix,
    readHost: readableServiceName(cluster.name) + suffix,
    port: String(MYSQL_PORT),
  };
}

function deriveValues(user: Accepted<UserSpec>, present: SecretTexts, trust: Trust): SecretTexts {
  const { name: username, spec } = user;
  const addresses = Object.fromEntries(
    Object.entries(addressesOf(user)).map(([key, text]) => [key, present[key] || text]),
  );
  const granted = databaseGrantsOf(spec).map((grant) => grant.database);
  // Adding or reordering grants must not move an application to another database.
  const database = granted.find((name) => name === present.database) ?? granted[0];
  const server = `${addresses.host}:${addresses.port}`;
  const path = `/${encodeURIComponent(database ?? "")}`;
  // A user may have adapted a URL's options, for example to verify the server.
  const optionsOf = (key: string, fallback: string): string =>
    /:\d+\)?\/[^?@]*(\?.*)/.exec(present[key] ?? "")?.[1] ?? fallback;
  // MariaDB's connector needs the second option, and Connector/J ignores it.
  const jdbcUrl = `jdbc:mysql://${server}${path}` +
    optionsOf("jdbcUrl", "?sslMode=REQUIRED&permitMysqlScheme=true");
  const values = {
    type: "mysql",
    provider: MANAGED_BY_VALUE,
    ...addresses,
    username,
    database,
    jdbcUrl,
  };
  const password = passwordFromSecret(present[PASSWORD_KEY] ?? "");
  if (spec.passwordSecret !== undefined || password === "") return values;
  const target = `//${encodeURIComponent(username)}:${
    encodeURIComponent(password)
  }@${server}${path}`;
  // A user may have adapted the scheme and the options to a driver.
  const [, scheme = "mysql", options = ""] = /^([\w+]+):[^@]*@[^?]*(.*)/.exec(present.uri ?? "") ??
    [];
  // An edited host may be a proxy, which has a certificate of its own.
  const isVerifiable = !trust.isPartial && addresses.host === addressesOf(user).host;
  const ca = trust.ca === ""
    ? present.certificates
    : deriveCertificates(present.certificates, trust);
  const ssl = isVerifiable && ca ? { rejectUnauthorized: true, ca } : { rejectUnauthorized: false };
  const ownMysql2Options = `?ssl=${encodeURIComponent(JSON.stringify(ssl))}`;
  const mysql2Options = optionsOf("mysql2Uri", ownMysql2Options);
  return {
    ...values,
    uri: `${scheme}:${target}${options}`,
    mysql2Uri: `mysql:${target}` +
      (OWN_MYSQL2_OPTIONS.test(mysql2Options) ? ownMysql2Options : mysql2Options),
    sqlalchemyUri: `mysql+pymysql:${target}` +
      optionsOf("sqlalchemyUri", "?ssl_check_hostname=false"),
    goDsn: `${username}:${password}@tcp(${server})${path}` + optionsOf("goDsn", "?tls=skip-verify"),
  };
}

/** Clients keep the previous certificates until no member needs them. */
function deriveCertificates(
  present: string | undefined,
  { ca, isChanging }: Trust,
): string | undefined {
  if (ca === undefined || !isChanging) return ca;
  return [...new Set(splitCertificates(`${present ?? ""}${ca}`))].join("");
}

function renderMetadata(
  { secret }: UserSpec,
  certificates: string | undefined,
): Record<"annotations" | "labels", Record<string, string>> {
  const { annotations = {}, labels = {} } = secret ?? {};
  const keys = { labels: Object.keys(labels).sort(), annotations: Object.keys(annotations).sort() };
  return {
    labels: { [APP_MANAGED_BY_LABEL]: MANAGED_BY_VALUE, ...labels },
    annotations: {
      ...annotations,
      ...(secret && { [MANAGED_METADATA_ANNOTATION]: JSON.stringify(keys) }),
      ...(certificates && { [CA_HASH_ANNOTATION]: shortHash(certificates) }),
    },
  };
}

/** A merge patch that removes only `managed` keys, because others also annotate the Secret. */
function diffMaps(live: SecretTexts, wanted: SecretTexts, managed: readonly string[]): object {
  const keys = [...managed, ...Object.keys(wanted)].filter((key) => live[key] !== wanted[key]);
  return Object.fromEntries(keys.map((key) => [key, wanted[key] ?? null]));
}
