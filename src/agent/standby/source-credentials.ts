// Reads the Secret of `spec.replica.source` from the API server. It is not mounted, so that a running
// Cluster can get a source without a restart. Every member keeps the last value, so that a new
// primary can follow while the API server is down.

import type { X509Certificate } from "node:crypto";
import { formatSourceAddress, lacksTrust } from "../../api/agent/replica.ts";
import {
  MAX_SOURCE_PASSWORD_BYTES,
  PEER_USER,
  type ReplicaSpec,
  USERNAME_KEY,
} from "../../api/cluster/replica-fields.ts";
import { secrets } from "../../api/kinds.ts";
import { PASSWORD_KEY } from "../../api/names.ts";
import { Secret, sourceCredentialFromSecret } from "../../base/secret.ts";
import { describeUntrustedSource, readPresentedCa } from "../../mysql/presented-ca.ts";
import type { Login } from "../../mysql/session.ts";
import type { ContextFields } from "../context.ts";
import type { Task, TaskDeclaration, TaskView } from "../tasks/task.ts";

const REQUEST_TIMEOUT_MS = 10_000;

export class SourceCredentials implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "source-credentials",
    runsOn: "any",
    whilePaused: "run",
    writes: [],
    intervalMs: 10_000,
    retryMs: 1_000,
    activity: "reading the source's Secret",
  };
  readonly #options: ContextFields<"client" | "clock" | "identity">;
  readonly #presented = new Map<string, X509Certificate | undefined>();
  #known: { readonly name: string; readonly data: Record<string, string> | undefined } | undefined;

  constructor(options: ContextFields<"client" | "clock" | "identity">) {
    this.#options = options;
  }

  isNeeded({ cluster }: TaskView): boolean {
    return cluster?.spec?.replica !== undefined;
  }

  async run({ spec }: TaskView): Promise<void> {
    if (spec?.replica) await this.#read(spec.replica.source.credentialsSecret.name);
  }

  /** `login` reports an unusable Secret. */
  isExpected(): boolean {
    return true;
  }

  /** The login to send to the source. @throws if the Secret is unusable, or the source untrusted */
  async login(spec: ReplicaSpec): Promise<Login> {
    if (!lacksTrust(spec.source)) return await this.account(spec);
    const address = formatSourceAddress(spec.source);
    // MySQL blocks a host after many handshakes without a login, so the certificate is read once.
    const ca = this.#presented.get(address) ??
      await readPresentedCa(spec.source, this.#options.clock);
    this.#presented.set(address, ca);
    throw new Error(describeUntrustedSource(ca));
  }

  /** The account in the Secret, which a peer site also has locally. @throws if it is unusable */
  async account({ peer, source }: ReplicaSpec): Promise<Login> {
    const { name } = source.credentialsSecret;
    if (this.#known?.name !== name) await this.#read(name);
    const data = this.#known?.data;
    if (data === undefined) throw new Error(`the Secret ${name} does not exist`);
    const entry = (key: string): string => {
      const text = sourceCredentialFromSecret(Buffer.from(data[key] ?? "", "base64"));
      if (text === "") throw new Error(`the Secret ${name} has no entry "${key}"`);
      return text;
    };
    const password = entry(PASSWORD_KEY);
    if (Buffer.byteLength(password) > MAX_SOURCE_PASSWORD_BYTES) {
      throw new Error(
        `the password in the Secret ${name} exceeds the ${MAX_SOURCE_PASSWORD_BYTES} bytes that replication allows`,
      );
    }
    const { caBundle: ca, verifyIdentity } = source;
    return {
      user: peer ? PEER_USER : entry(USERNAME_KEY),
      password: new Secret(password),
      ca,
      verifyIdentity,
    };
  }

  async #read(name: string): Promise<void> {
    const { client, identity: { namespace } } = this.#options;
    const found = await client.of(secrets).get(
      { namespace, name },
      AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    );
    this.#known = { name, data: found && (found.data ?? {}) };
  }
}
