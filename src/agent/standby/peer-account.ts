// Keeps the account with which the peer site clones, follows and observes this Cluster. The account
// exists only while `spec.replica.peer` is set, and cannot write.

import { PEER_USER } from "../../api/cluster/replica-fields.ts";
import type { AccountDefinition } from "../../mysql/accounts/accounts.ts";
import {
  type FeatureAccountOptions,
  reconcileFeatureAccount,
} from "../tasks/accounts/feature-account.ts";
import type { RootPasswordRotation } from "../tasks/accounts/password-rotation.ts";
import type { RunResult, Task, TaskDeclaration, TaskView } from "../tasks/task.ts";
import type { SourceCredentials } from "./source-credentials.ts";

type PeerAccountOptions = FeatureAccountOptions & {
  readonly root: Pick<RootPasswordRotation, "openSession">;
  readonly credentials: Pick<SourceCredentials, "account">;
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

export class PeerAccountSync implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "peer-account",
    runsOn: "primary",
    whilePaused: "skip",
    writes: ["the peer site's account"],
    intervalMs: 10_000,
    retryMs: 2_000,
    activity: "updating the peer site's account",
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

  async run({ spec }: TaskView): Promise<RunResult> {
    const { credentials, root } = this.#options;
    const login = spec?.replica?.peer ? await credentials.account(spec.replica) : undefined;
    const wanted = { account: ACCOUNT, password: login?.password, open: () => root.openSession() };
    return await reconcileFeatureAccount(wanted, this.#options);
  }
}
