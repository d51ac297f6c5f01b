// Creates the Users' connection Secrets, and finds the Secret that holds each User's password.
//
// The operator may neither list nor watch Secrets, so it polls them in turn. It requests only their
// metadata, and never sees a password that it has not just generated.

import type { WantedUser } from "../../api/agent/applications.ts";
import type { UserSpec } from "../../api/application/user.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { secrets } from "../../api/kinds.ts";
import { CA_HASH_ANNOTATION, PASSWORD_FOR_LABEL } from "../../api/labels.ts";
import { caSecretName } from "../../api/names.ts";
import { isControlledBy } from "../../api/owner.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import { shortHash } from "../../base/hash.ts";
import { ApiError } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeObject } from "../../kube/object.ts";
import { metadataOnly } from "../../kube/resource.ts";
import { generatePassword } from "../cluster/passwords.ts";
import type { Accepted } from "./accept.ts";
import { connectionSecretNameOf, renderConnectionSecret } from "./render.ts";
import { isDeleting, uidOf, type Verdict } from "./snapshot.ts";

export type UserSecretState = {
  /** Set only if the agents may read this Secret. */
  readonly password?: WantedUser["secret"];
  /** The name of the connection Secret, if it belongs to the User. */
  readonly binding?: string | undefined;
  readonly problem?: Verdict | undefined;
};

export const POLL_INTERVAL_MS = 10_000;
const USERS_PER_POLL = 50;

type FoundSecrets = {
  /** The metadata of the two Secrets that a User can name. */
  readonly connection: KubeObject | undefined;
  readonly own: KubeObject | undefined;
  /** The certificate of the Cluster's authority, if it has one; "" while its Secret is missing. */
  readonly ca?: string | undefined;
};

/** Pure. */
export function classifyUserSecrets(
  user: Accepted<UserSpec>,
  { ca, connection, own }: FoundSecrets,
): UserSecretState {
  const { cluster, passwordSecret } = user.spec;
  const name = connectionSecretNameOf(user);
  const isOurs = connection !== undefined && isControlledBy(connection, user.object);
  const isAllowed = own?.metadata.labels?.[PASSWORD_FOR_LABEL] === cluster.name;
  const source = passwordSecret ? isAllowed && own : isOurs && connection;
  const state = {
    password: source ? versionOf(source) : undefined,
    binding: isOurs ? name : undefined,
  };
  if (!isOurs) {
    const message = `The Secret ${name} exists and does not belong to this User. Delete it, ` +
      "or create the User again with another spec.secret.name";
    return { ...state, problem: { reason: "NameConflict", message } };
  }
  const caHash = connection.metadata.annotations?.[CA_HASH_ANNOTATION];
  if (caHash !== undefined && ca !== "" && caHash !== shortHash(ca ?? "")) {
    const message = `The Secret ${name} has a CA certificate that the Cluster no longer uses. ` +
      "Delete that Secret to get a new one";
    return { ...state, problem: { reason: "ReferenceMissing", message } };
  }
  if (source) return state;
  const message = `spec.passwordSecret needs a Secret ${passwordSecret?.name} with the label ` +
    `${PASSWORD_FOR_LABEL}=${cluster.name}`;
  return { ...state, problem: { reason: "ReferenceMissing", message } };
}

function versionOf({ metadata }: KubeObject): WantedUser["secret"] {
  const { name, resourceVersion = "", uid = "" } = metadata;
  return { name, uid, resourceVersion };
}

const hasChanged = ({ object }: Accepted<UserSpec>): boolean =>
  object.metadata.generation !== object.status?.observedGeneration;

/** Tracks the Secrets of one Cluster's Users. */
export class UserSecretTracker {
  readonly #client: KubeClient;
  readonly #clock: Clock;
  /** By User UID, least recently checked first. */
  readonly #states = new Map<string, UserSecretState>();
  #polledAt = -Infinity;
  #isPollPostponed = false;

  constructor({ client, clock }: { readonly client: KubeClient; readonly clock: Clock }) {
    this.#client = client;
    this.#clock = clock;
  }

  /** Checks all new Users, and others if a poll is due. @throws if the API server is unavailable */
  async refresh(
    cluster: Cluster,
    users: readonly Accepted<UserSpec>[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, UserSecretState>> {
    const living = users.filter(({ object }) => !isDeleting(object));
    const byUid = new Map(living.map((user) => [uidOf(user.object), user]));
    for (const uid of this.#states.keys()) if (!byUid.has(uid)) this.#states.delete(uid);
    const due = [...byUid.keys()].filter((uid) => !this.#states.has(uid));
    const isPollDue = this.#clock.monotonic() - this.#polledAt >= POLL_INTERVAL_MS;
    // A changed User does not wait for the poll. Its status update triggers the next reconcile.
    this.#isPollPostponed = isPollDue && !this.#isPollPostponed && users.some(hasChanged);
    if (isPollDue && !this.#isPollPostponed) {
      this.#polledAt = this.#clock.monotonic();
      due.push(...[...this.#states.keys()].slice(0, USERS_PER_POLL));
    }
    const ca = due.length === 0 ? undefined : await this.#readAuthority(cluster, signal);
    for (const user of due.flatMap((uid) => byUid.get(uid) ?? [])) {
      const state = await this.#check(user, ca, signal);
      this.#states.delete(uidOf(user.object));
      this.#states.set(uidOf(user.object), state);
    }
    return this.#states;
  }

  /** Returns undefined if the Cluster has no authority, and "" if its Secret is missing. */
  async #readAuthority(
    { metadata, status }: Cluster,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    if (status?.caSecret === undefined) return undefined;
    // The name in the status is not used, because the agents can write the status.
    const ref = { namespace: metadata.namespace, name: caSecretName(metadata.name) };
    const encoded = (await this.#client.of(secrets).get(ref, signal))?.data?.["ca.crt"];
    return Buffer.from(encoded ?? "", "base64").toString();
  }

  async #check(
    user: Accepted<UserSpec>,
    ca: string | undefined,
    signal: AbortSignal,
  ): Promise<UserSecretState> {
    const { namespace } = user.object.metadata;
    const get = (name: string): Promise<KubeObject | undefined> =>
      this.#client.of(metadataOnly(secrets)).get({ namespace, name }, signal);
    let connection = await get(connectionSecretNameOf(user));
    if (connection === undefined && ca === "") {
      const message = "The connection Secret waits for the Cluster's certificate authority";
      return { problem: { reason: "ReferenceMissing", message } };
    }
    try {
      const create = () => renderConnectionSecret(user, generatePassword(), ca);
      connection ??= await this.#client.of(secrets).create(create(), signal);
    } catch (error) {
      // A refusal, such as a quota or an invalid label, concerns only this User.
      const isRefusal = error instanceof ApiError && [400, 403, 422].includes(error.httpStatus);
      if (!isRefusal) throw error;
      return { problem: { reason: "ReconcileFailed", message: describeError(error) } };
    }
    const own = user.spec.passwordSecret && await get(user.spec.passwordSecret.name);
    return classifyUserSecrets(user, { ca, connection, own });
  }
}
