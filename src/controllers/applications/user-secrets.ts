// Creates and updates the Users' connection Secrets, and finds the Secret that holds each password.
//
// The operator may neither list nor watch Secrets, so it polls them in turn, and keeps none of their
// values. Of a Secret in spec.passwordSecret, it requests only the metadata.

import type { WantedUser } from "../../api/agent/applications.ts";
import { findEarlierGroup } from "../../api/agent/recreation.ts";
import type { UserSpec } from "../../api/application/user.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { type Secret, secrets } from "../../api/kinds.ts";
import {
  CA_HASH_ANNOTATION,
  PASSWORD_FOR_LABEL,
  SECRET_WRITTEN_ANNOTATION,
} from "../../api/labels.ts";
import { caSecretName } from "../../api/names.ts";
import { describeError } from "../../base/errors.ts";
import { shortHash } from "../../base/hash.ts";
import { isAlreadyExists } from "../../kube/api-error.ts";
import type { KubeObject } from "../../kube/object.ts";
import { metadataOnly } from "../../kube/resource.ts";
import { generateAuthority, splitCertificates } from "../../pki/certificates.ts";
import { findLoadedAuthorities, hasSelfSignedMember } from "../authority/loaded.ts";
import { generatePassword } from "../cluster/passwords.ts";
import type { RenderSettings } from "../cluster/render/context.ts";
import { renderAuthoritySecret } from "../cluster/render/objects.ts";
import type { ControllerOptions } from "../options.ts";
import { decodeSecret } from "../secret-data.ts";
import { isRefusedWrite } from "../write/apply.ts";
import type { Accepted } from "./accept.ts";
import {
  belongsTo,
  connectionSecretNameOf,
  listEditedAddresses,
  planSecretUpdate,
  renderConnectionSecret,
  type Trust,
} from "./connection-secret.ts";
import { isDeleting, uidOf, type Verdict } from "./snapshot.ts";

export type UserSecretState = {
  /** Set only if the agents may read this Secret. */
  readonly password?: WantedUser["secret"];
  /** The name of the connection Secret, if it belongs to the User. */
  readonly binding?: string | undefined;
  readonly caHash?: string | undefined;
  readonly warnings?: readonly string[];
  readonly problem?: Verdict | undefined;
};

export const POLL_INTERVAL_MS = 10_000;
const USERS_PER_POLL = 50;

type Options = Pick<ControllerOptions, "client" | "clock" | "stores"> & {
  readonly settings: RenderSettings;
};

type FoundSecrets = {
  readonly connection: Secret;
  /** The metadata of spec.passwordSecret. */
  readonly own: KubeObject | undefined;
  /** An update of the connection Secret that the API server has refused. */
  readonly refused?: { readonly cause: string; readonly outdated: readonly string[] } | undefined;
};

/** Pure. */
export function classifyUserSecrets(
  user: Accepted<UserSpec>,
  { connection, own, refused }: FoundSecrets,
): UserSecretState {
  const { cluster, passwordSecret } = user.spec;
  const name = connectionSecretNameOf(user);
  const isOurs = belongsTo(user, connection);
  const isAllowed = own?.metadata.labels?.[PASSWORD_FOR_LABEL] === cluster.name;
  const source = passwordSecret ? isAllowed && own : isOurs && connection;
  const state = {
    password: source ? versionOf(source) : undefined,
    binding: isOurs ? name : undefined,
    caHash: connection.metadata.annotations?.[CA_HASH_ANNOTATION],
  };
  if (!isOurs) {
    const message = `The Secret ${name} exists and does not belong to this User. Delete it, ` +
      "or create the User again with another spec.secret.name";
    return { ...state, problem: { reason: "NameConflict", message } };
  }
  const failure = refused &&
    `Cannot update ${
      refused.outdated.join(", ") || "anything"
    } in the Secret ${name}: ${refused.cause}. ` +
      "Remove the cause, or delete the Secret to get a new one with a new password";
  if (failure && refused.outdated.length > 0) {
    return { ...state, problem: { reason: "ReferenceMissing", message: failure } };
  }
  const edits = listEditedAddresses(user, decodeSecret(connection)).map((key) =>
    `The key ${key} of the Secret ${name} was edited. Remove the key to get the Cluster's value`
  );
  if (source) return { ...state, warnings: edits.concat(failure ?? []) };
  const message = `spec.passwordSecret needs a Secret ${passwordSecret?.name} with the label ` +
    `${PASSWORD_FOR_LABEL}=${cluster.name}`;
  return { ...state, problem: { reason: "ReferenceMissing", message } };
}

/** A User that was restored before its Secret must not get a new password. */
function classifyMissingSecret(user: Accepted<UserSpec>): Verdict | undefined {
  const { metadata } = user.object;
  const writtenFor = metadata.annotations?.[SECRET_WRITTEN_ANNOTATION] ?? metadata.uid;
  if (writtenFor === metadata.uid || user.spec.passwordSecret) return undefined;
  const message =
    `The Secret ${connectionSecretNameOf(user)} with this User's password is missing. ` +
    "If the User was deleted or replaced, its account is locked meanwhile. Restore the Secret, or get a new password: " +
    `kubectl annotate mysqluser ${metadata.name} ${SECRET_WRITTEN_ANNOTATION}-`;
  return { reason: "ReferenceMissing", message };
}

function versionOf({ metadata }: KubeObject): WantedUser["secret"] {
  const { name, resourceVersion = "", uid = "" } = metadata;
  return { name, uid, resourceVersion };
}

const hasChanged = ({ object }: Accepted<UserSpec>): boolean =>
  object.metadata.generation !== object.status?.observedGeneration;

/** Tracks the Secrets of one Cluster's Users. */
export class UserSecretTracker {
  readonly #options: Options;
  /** By User UID, least recently checked first. */
  readonly #states = new Map<string, UserSecretState & { generation: number | undefined }>();
  #polledAt = -Infinity;
  #isPollPostponed = false;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Checks all new and changed Users, and others if a poll is due. @throws if the API server is unavailable */
  async refresh(
    cluster: Cluster,
    users: readonly Accepted<UserSpec>[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, UserSecretState>> {
    const living = users.filter(({ object }) => !isDeleting(object));
    const byUid = new Map(living.map((user) => [uidOf(user.object), user]));
    for (const uid of this.#states.keys()) if (!byUid.has(uid)) this.#states.delete(uid);
    const due = [...byUid].filter(([uid, { object }]) =>
      this.#states.get(uid)?.generation !== object.metadata.generation
    ).map(([uid]) => uid);
    const isPollDue = this.#options.clock.monotonic() - this.#polledAt >= POLL_INTERVAL_MS;
    // A changed User does not wait for the poll. Its status update triggers the next reconcile.
    this.#isPollPostponed = isPollDue && !this.#isPollPostponed && users.some(hasChanged);
    if (isPollDue && !this.#isPollPostponed) {
      this.#polledAt = this.#options.clock.monotonic();
      due.push(...[...this.#states.keys()].slice(0, USERS_PER_POLL));
    }
    if (due.length === 0) return this.#states;
    const trust = await this.#readTrust(cluster, signal);
    for (const user of due.flatMap((uid) => byUid.get(uid) ?? [])) {
      const state = await this.#check(user, trust, signal);
      this.#states.delete(uidOf(user.object));
      this.#states.set(uidOf(user.object), {
        ...state,
        generation: user.object.metadata.generation,
      });
    }
    return this.#states;
  }

  async #readTrust(cluster: Cluster, signal: AbortSignal): Promise<Trust> {
    const { client, clock, settings, stores } = this.#options;
    const { metadata, spec, status } = cluster;
    // The name in the status is not used, because the agents can write the status.
    const name = spec?.sslSecret?.name ?? (status?.caSecret && caSecretName(metadata.name));
    if (!name) return { ca: undefined };
    let found = await client.of(secrets).get({ namespace: metadata.namespace, name }, signal);
    if (found === undefined && spec?.sslSecret === undefined && !findEarlierGroup(cluster)) {
      // The Cluster's controller would notice the loss only at its next resync.
      const created = renderAuthoritySecret({ cluster, settings }, generateAuthority(clock.now()));
      found = await client.of(secrets).create(created, signal).catch((error: unknown) => {
        if (!isAlreadyExists(error) && !isRefusedWrite(error)) throw error;
        return undefined;
      });
    }
    const text = decodeSecret(found)["ca.crt"] ?? "";
    const loaded = [...findLoadedAuthorities(cluster, stores).values()];
    // Only certificates are passed on, in case a user's ca.crt also has a key.
    return {
      ca: splitCertificates(text).join(""),
      isChanging: loaded.some((hash) => hash !== undefined && hash !== shortHash(text)),
      isPartial: hasSelfSignedMember(cluster, stores),
    };
  }

  async #check(
    user: Accepted<UserSpec>,
    trust: Trust,
    signal: AbortSignal,
  ): Promise<UserSecretState> {
    const { client } = this.#options;
    const ref = { namespace: user.object.metadata.namespace, name: connectionSecretNameOf(user) };
    let connection = await client.of(secrets).get(ref, signal);
    const awaited = connection === undefined && classifyMissingSecret(user);
    if (awaited) return { problem: awaited };
    if (connection === undefined && trust.ca === "") {
      const message =
        "The connection Secret waits for the Cluster's ca.crt. See the Cluster's conditions";
      return { problem: { reason: "ReferenceMissing", message } };
    }
    const update = connection && belongsTo(user, connection) &&
      planSecretUpdate(user, connection, trust);
    let refused: FoundSecrets["refused"];
    try {
      if (update) connection = await client.of(secrets).patch(ref, { body: update.body }, signal);
      connection ??= await client.of(secrets).create(
        renderConnectionSecret(user, generatePassword(), trust),
        signal,
      );
    } catch (error) {
      // A refusal must not hold up the other Users.
      if (!isRefusedWrite(error)) throw error;
      const cause = describeError(error);
      if (!update || !connection) return { problem: { reason: "ReconcileFailed", message: cause } };
      refused = { cause, outdated: update.outdated };
    }
    const { passwordSecret } = user.spec;
    const own = passwordSecret &&
      await client.of(metadataOnly(secrets)).get({ ...ref, ...passwordSecret }, signal);
    return classifyUserSecrets(user, { connection, own, refused });
  }
}
