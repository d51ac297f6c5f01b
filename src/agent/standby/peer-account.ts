// Keeps the account with which the peer site clones, follows and observes this Cluster. The account
// exists only while `spec.replica.peer` is set, and cannot write.

import type { Finding } from "../../api/agent/findings.ts";
import { PEER_USER, type ReplicaSpec } from "../../api/cluster/replica-fields.ts";
import {
  type AccountDefinition,
  createOrResetUserStatements,
  grantStatements,
  quoteAccount,
} from "../../mysql/accounts/accounts.ts";
import { hashPassword } from "../../mysql/accounts/password-hash.ts";
import type { ContextFields } from "../context.ts";
import { ConsecutiveFailureCounter } from "../observe/failures.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { RootPasswordRotation } from "../tasks/accounts/password-rotation.ts";
import type { Task, TaskInput, TaskScheduler } from "../tasks/task.ts";
import type { SourceCredentials } from "./source-credentials.ts";

type PeerAccountOptions = ContextFields<"clusterUid" | "log"> & {
  readonly local: Pick<LocalServerObserver, "session">;
  readonly root: Pick<RootPasswordRotation, "hasStartedRotation" | "openSession">;
  readonly credentials: Pick<SourceCredentials, "login">;
};

const ACCOUNT: AccountDefinition = {
  user: PEER_USER,
  host: "%",
  options: "REQUIRE SSL PASSWORD EXPIRE NEVER",
  grants: [{
    schema: "*",
    privileges: ["REPLICATION SLAVE", "REPLICATION CLIENT", "BACKUP_ADMIN", "SELECT", "SHOW VIEW"],
  }],
  grantOption: false,
};

const ACCOUNT_SQL = `
  SELECT authentication_string = ? AND account_locked = 'N' AND Repl_slave_priv = 'Y'
         AND Repl_client_priv = 'Y' AND Select_priv = 'Y' isUsable
    FROM mysql.user WHERE User = '${PEER_USER}' AND Host = '%'`;

const SYNC_INTERVAL_MS = 10_000;

export class PeerAccountSync implements Task {
  readonly name = "peer-account";
  readonly retryMs = 2_000;
  readonly #options: PeerAccountOptions;
  readonly #failure = new ConsecutiveFailureCounter(
    "updating the peer site's account",
    "Check spec.replica.source.credentialsSecret, and that root can log in",
  );
  /** Undefined while this agent does not act for the group. */
  #hasPeer: boolean | undefined;

  constructor(options: PeerAccountOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll({ actsForGroup, cluster }: TaskInput, scheduler: TaskScheduler): void {
    const mayAct = actsForGroup && this.#options.root.hasStartedRotation &&
      cluster?.paused === false;
    const spec = cluster?.spec?.replica?.peer ? cluster.spec.replica : undefined;
    const hasPeer = mayAct ? spec !== undefined : undefined;
    if (hasPeer !== this.#hasPeer) scheduler.hurry();
    this.#hasPeer = hasPeer;
    if (mayAct) scheduler.startIfDue(() => this.#failure.track(this.#sync(spec)));
    else this.#failure.succeeded();
  }

  async #sync(spec: ReplicaSpec | undefined): Promise<number> {
    const { clusterUid, credentials, local: { session }, log, root } = this.#options;
    if (session === undefined) return this.retryMs;
    const hash = spec &&
      hashPassword((await credentials.login(spec)).password.reveal(), `peer ${clusterUid}`);
    const [found] = await session.query(ACCOUNT_SQL, [hash ?? ""]);
    if (hash === undefined && found === undefined) return Infinity;
    if (hash !== undefined && found?.isUsable === 1) return SYNC_INTERVAL_MS;
    const statements = hash === undefined
      ? [`DROP USER ${quoteAccount(ACCOUNT)}`]
      : [...createOrResetUserStatements(ACCOUNT, hash), ...grantStatements(ACCOUNT)];
    const asRoot = await root.openSession();
    try {
      for (const statement of statements) await asRoot.query(statement);
    } finally {
      asRoot.close();
    }
    log.info(hash === undefined ? "dropped the peer's account" : "updated the peer's account");
    return this.retryMs;
  }
}
