// Creates the Users' connection Secrets, and finds the Secret that holds each User's password.
//
// The operator may neither list nor watch Secrets, so it polls them in turn. It requests only their
// metadata, and never sees a password that it has not just generated.

import type { WantedUser } from "../../api/agent/applications.ts";
import type { UserSpec } from "../../api/application/user.ts";
import { secrets } from "../../api/kinds.ts";
import { PASSWORD_FOR_LABEL } from "../../api/labels.ts";
import { isControlledBy } from "../../api/owner.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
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

/** Pure. `connection` and `own` are the metadata of the two Secrets that a User can name. */
export function classifyUserSecrets(
  user: Accepted<UserSpec>,
  { connection, own }: { connection: KubeObject | undefined; own: KubeObject | undefined },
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
  if (source) return state;
  const message = `spec.passwordSecret needs a Secret ${passwordSecret?.name} with the label ` +
    `${PASSWORD_FOR_LABEL}=${cluster.name}`;
  return { ...state, problem: { reason: "ReferenceMissing", message } };
}

function versionOf({ metadata }: KubeObject): WantedUser["secret"] {
  const { name, resourceVersion = "", uid = "" } = metadata;
  return { name, uid, resourceVersion };
}

/** Tracks the Secrets of one Cluster's Users. */
export class UserSecretTracker {
  readonly #client: KubeClient;
  readonly #clock: Clock;
  /** By User UID, least recently checked first. */
  readonly #states = new Map<string, UserSecretState>();
  #polledAt = -Infinity;

  constructor({ client, clock }: { readonly client: KubeClient; readonly clock: Clock }) {
    this.#client = client;
    this.#clock = clock;
  }

  /** Checks all new Users, and others if a poll is due. @throws if the API server is unavailable */
  async refresh(
    users: readonly Accepted<UserSpec>[],
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, UserSecretState>> {
    const living = users.filter(({ object }) => !isDeleting(object));
    const byUid = new Map(living.map((user) => [uidOf(user.object), user]));
    for (const uid of this.#states.keys()) if (!byUid.has(uid)) this.#states.delete(uid);
    const due = [...byUid.keys()].filter((uid) => !this.#states.has(uid));
    if (this.#clock.monotonic() - this.#polledAt >= POLL_INTERVAL_MS) {
      this.#polledAt = this.#clock.monotonic();
      due.push(...[...this.#states.keys()].slice(0, USERS_PER_POLL));
    }
    for (const user of due.flatMap((uid) => byUid.get(uid) ?? [])) {
      const state = await this.#check(user, signal);
      this.#states.delete(uidOf(user.object));
      this.#states.set(uidOf(user.object), state);
    }
    return this.#states;
  }

  async #check(user: Accepted<UserSpec>, signal: AbortSignal): Promise<UserSecretState> {
    const { namespace } = user.object.metadata;
    const get = (name: string): Promise<KubeObject | undefined> =>
      this.#client.of(metadataOnly(secrets)).get({ namespace, name }, signal);
    let connection = await get(connectionSecretNameOf(user));
    try {
      const create = () => renderConnectionSecret(user, generatePassword());
      connection ??= await this.#client.of(secrets).create(create(), signal);
    } catch (error) {
      // A refusal, such as a quota or an invalid label, concerns only this User.
      const isRefusal = error instanceof ApiError && [400, 403, 422].includes(error.httpStatus);
      if (!isRefusal) throw error;
      return { problem: { reason: "ReconcileFailed", message: describeError(error) } };
    }
    const own = user.spec.passwordSecret && await get(user.spec.passwordSecret.name);
    return classifyUserSecrets(user, { connection, own });
  }
}
