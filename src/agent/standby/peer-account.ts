// Keeps the account with which the peer site clones, follows and observes this Cluster. The account
// exists only while `spec.replica.peer` is set, and cannot write.

import { PEER_USER } from "../../api/cluster/replica-fields.ts";
import {
  type AccountDefinition,
  createOrResetUserStatements,
  grantStatements,
  quoteAccount,
} from "../../mysql/accounts/accounts.ts";
import { hashPassword } from "../../mysql/accounts/password-hash.ts";
import type { ContextFields } from "../context.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import type { RootPasswordRotation } from "../tasks/accounts/password-rotation.ts";
import type { Task, TaskDeclaration, TaskView } from "../tasks/task.ts";
import type { SourceCredentials } from "./source-credentials.ts";

type PeerAccountOptions = ContextFields<"clusterUid" | "log"> & {
  readonly local: Pick<LocalServerObserver, "session">;
  readonly root: Pick<RootPasswordRotation, "openSession">;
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
  static readonly declaration: TaskDeclaration = {
    name: "peer-account",
    runsOn: "primary",
    whilePaused: "skip",
    writes: ["the peer site's account"],
    intervalMs: SYNC_INTERVAL_MS,
    retryMs: 2_000,
    activity: "updating the peer site's account",
    remedy: "Check spec.replica.source.credentialsSecret, and that root can log in",
    testedBy: "integration/long/sites.test.ts",
  };
  readonly #options: PeerAccountOptions;

  constructor(options: PeerAccountOptions) {
    this.#options = options;
  }

  isNeeded({ spec }: TaskView): boolean {
    return spec !== undefined;
  }

  rerunKey({ spec }: TaskView): boolean | undefined {
    return spec?.replica?.peer;
  }

  async run(view: TaskView): Promise<number> {
    const spec = view.spec?.replica?.peer ? view.spec.replica : undefined;
    const { clusterUid, credentials, local: { session }, log, root } = this.#options;
    if (session === undefined) return 0;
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
    return 0;
  }
}
