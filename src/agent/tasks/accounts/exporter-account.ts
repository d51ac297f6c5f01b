// Manages the metrics exporter's account (spec.metrics). The primary's agent creates it with the
// password in the exporter's Secret, and drops it when the exporter is removed. The account can
// read the server's status but no user tables.

import { EXPORTER_USER } from "../../../api/names.ts";
import type { Secret } from "../../../base/secret.ts";
import type { AccountDefinition } from "../../../mysql/accounts/accounts.ts";
import { isPasswordRejection } from "../../observe/failures.ts";
import type { RunResult, Task, TaskDeclaration } from "../task.ts";
import { type FeatureAccountOptions, reconcileFeatureAccount } from "./feature-account.ts";

type ExporterAccountSyncOptions = FeatureAccountOptions & {
  /** Resolves to undefined if the Cluster has no metrics exporter. */
  readonly readExporterPassword: () => Promise<Secret | undefined>;
};

const ACCOUNT: AccountDefinition = {
  user: EXPORTER_USER,
  host: "127.0.0.1",
  // One connection is for the current scrape, and the others for scrapes that have not finished.
  options: "WITH MAX_USER_CONNECTIONS 5 PASSWORD EXPIRE NEVER",
  grants: [
    { schema: "*", privileges: ["PROCESS", "REPLICATION CLIENT"] },
    { schema: "performance_schema", privileges: ["SELECT"] },
  ],
  grantOption: false,
};

export class ExporterAccountSync implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "exporter-account",
    runsOn: "primary",
    whilePaused: "skip",
    writes: ["the exporter's account"],
    intervalMs: 10_000,
    activity: "setting up the metrics exporter's account",
    remedy: { when: isPasswordRejection, text: "Check the password in the exporter's Secret" },
    testedBy: "contract/mysql-exporter.test.ts",
  };
  readonly #options: ExporterAccountSyncOptions;

  constructor(options: ExporterAccountSyncOptions) {
    this.#options = options;
  }

  async run(): Promise<RunResult> {
    const { local, readExporterPassword } = this.#options;
    const wanted = {
      account: ACCOUNT,
      password: await readExporterPassword(),
      open: () => local.open(),
    };
    return await reconcileFeatureAccount(wanted, this.#options);
  }
}
