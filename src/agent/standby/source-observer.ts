// Polls the source over one session. It is the only server outside the Cluster that an agent connects
// to, and it gets only the credentials of `spec.replica.source`.

import type { ReplicaSpec } from "../../api/cluster/replica-fields.ts";
import { describeError } from "../../base/errors.ts";
import { shortHash } from "../../base/hash.ts";
import type { ChannelAddress } from "../../mysql/replication/channel.ts";
import { type Login, type Session, SqlError } from "../../mysql/session.ts";
import { isSiteOpen } from "../../mysql/standby/site-record.ts";
import { readSourceState, type SourceState } from "../../mysql/standby/source-state.ts";
import type { ContextFields, OpenSession } from "../context.ts";
import { replaceFile } from "../init/files.ts";
import type { LocalSiteFacts, SourceFacts } from "./decide/facts.ts";
import type { SourceCredentials } from "./source-credentials.ts";
import { SourceWriteWatcher } from "./source-writes.ts";

export type SourceObserverOptions = ContextFields<"clock"> & {
  readonly openSource: OpenSession;
  readonly credentials: Pick<SourceCredentials, "login">;
  /** A directory that mysqld can read. */
  readonly runDirectory: string;
};

const TIMEOUT_MS = 4_000;
const SLOW_QUERY_TIMEOUT_MS = 60_000;
/** A new login reveals a changed password, certificate or DNS record. */
const SESSION_LIFETIME_MS = 30_000;
/** MySQL blocks a host after many failed connections, so they are not repeated at every poll. */
const RETRY_DELAY_MS = 1_000;

export class SourceObserver {
  readonly #options: SourceObserverOptions;
  #open: { readonly session: Session; readonly key: string; readonly at: number } | undefined;
  readonly #writes: SourceWriteWatcher;
  #failure: { readonly error: string; readonly since: number; readonly at: number } | undefined;

  constructor(options: SourceObserverOptions) {
    this.#options = options;
    this.#writes = new SourceWriteWatcher(options.clock);
  }

  /** Never throws. `inspect` reads more in the same session, and its failure counts as an absence. */
  async observe(
    { executed, id, record, spec, viewId }: LocalSiteFacts,
    inspect?: (session: Session, state: SourceState) => Promise<void>,
  ): Promise<SourceFacts> {
    const { clock } = this.#options;
    if (spec === undefined) {
      return { isReachable: false, error: "spec.replica is not set", failingMs: Infinity };
    }
    const startedAt = clock.monotonic();
    if (this.#failure === undefined || startedAt - this.#failure.at >= RETRY_DELAY_MS) {
      try {
        const { session, state } = await this.#read(spec);
        if (state.groupName === id) throw new Error("the address leads to this Cluster itself");
        if (spec.peer && !state.isPrimary) throw new Error("the server is not the peer's primary");
        const writes = await this.#writes.update(session, state, {
          isPeer: spec.peer,
          readAt: startedAt,
          taken: record && isSiteOpen(record, viewId) ? executed : undefined,
        });
        await inspect?.(session, state);
        this.#failure = undefined;
        return { ...state, ...writes, isReachable: true, address: this.#addressOf(spec) };
      } catch (error) {
        this.close();
        this.#writes.reset();
        const since = this.#failure?.since ?? startedAt;
        // A fenced server's refusal contains a connection ID, which would change the report.
        const text = describeError(error).replace(/connection \d+/, "connection")
          .replace(/ \(using password.*/, "");
        this.#failure = { error: text, since, at: clock.monotonic() };
      }
    }
    return {
      isReachable: false,
      error: this.#failure.error,
      failingMs: this.#failure.at - this.#failure.since,
    };
  }

  close(): void {
    this.#open?.session.close();
  }

  /** Opens another session, for slow reads. The caller closes it. @throws SqlError */
  async openSession(spec: ReplicaSpec): Promise<Session> {
    const login = await this.#options.credentials.login(spec);
    return await this.#connect(spec, login, SLOW_QUERY_TIMEOUT_MS);
  }

  async #read(spec: ReplicaSpec): Promise<{ session: Session; state: SourceState }> {
    const { clock, credentials } = this.#options;
    const login = await credentials.login(spec);
    const key = shortHash(JSON.stringify([spec.source, login.user, login.password.reveal()]));
    if (this.#open?.key === key && clock.monotonic() - this.#open.at < SESSION_LIFETIME_MS) {
      try {
        const { session } = this.#open;
        return { session, state: await readSourceState(session, spec.peer) };
      } catch (error) {
        // A source closes its connections when it is demoted. Only a new one shows whether it is away.
        if (error instanceof SqlError && error.timedOut) throw error;
      }
    }
    this.close();
    const session = await this.#connect(spec, login, TIMEOUT_MS);
    this.#open = { session, key, at: clock.monotonic() };
    return { session, state: await readSourceState(session, spec.peer) };
  }

  async #connect(spec: ReplicaSpec, login: Login, queryTimeoutMs: number): Promise<Session> {
    const { clock, openSource } = this.#options;
    const { caFile, host, port } = this.#addressOf(spec);
    if (login.ca !== undefined) await replaceFile(caFile, login.ca, 0o644);
    const timeouts = { connectTimeoutMs: TIMEOUT_MS, queryTimeoutMs };
    return await openSource({ server: { host, port }, login, clock, ...timeouts });
  }

  #addressOf({ source: { caBundle, host, port, verifyIdentity } }: ReplicaSpec): ChannelAddress {
    const caFile = caBundle
      ? `${this.#options.runDirectory}/source-ca-${shortHash(caBundle)}.crt`
      : "";
    return { host, port, caFile, verifyIdentity };
  }
}
