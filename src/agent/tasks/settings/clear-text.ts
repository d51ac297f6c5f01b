// Warns while a Cluster admits clients without TLS only because its data is older than that
// default.

import type { Finding } from "../../../api/agent/findings.ts";
import { readClearTextAccounts, REQUIRE_TLS_VARIABLE } from "../../../mysql/clients/clear-text.ts";
import { isSetByUser } from "../../../mysql/config/my-cnf.ts";
import { formatTruncatedNameList } from "../../../mysql/shell/reboot-check.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "../task.ts";
import type { PendingRestartChecker } from "./pending.ts";

type ClearTextOptions = ContextFields<"requiresTls"> & {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly pending: Pick<PendingRestartChecker, "current">;
};

export class ClearTextObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "clear-text",
    runsOn: "online",
    whilePaused: "run",
    writes: [],
    intervalMs: 5_000,
    activity: "looking for connections without TLS",
  };
  findings: readonly Finding[] = [];
  readonly #options: ClearTextOptions;
  readonly #accounts = new Set<string>();

  constructor(options: ClearTextOptions) {
    this.#options = options;
  }

  readonly isExpected = isLostConnection;

  async run({ actsForGroup }: TaskView): Promise<void> {
    const { local, pending, requiresTls } = this.#options;
    const user = pending.current?.user;
    if (requiresTls || user === undefined || isSetByUser(user, REQUIRE_TLS_VARIABLE)) {
      this.findings = [];
      return;
    }
    for (const name of await local.withSession(readClearTextAccounts)) this.#accounts.add(name);
    const accounts = formatTruncatedNameList([...this.#accounts].sort());
    const seen = accounts === ""
      ? "No account was seen to do so"
      : `These accounts do: ${accounts}`;
    const message =
      `clients may connect in clear text. ${seen}; short connections can be missed. ` +
      `Turn TLS on in every client, and then set ${REQUIRE_TLS_VARIABLE}: "ON" in spec.mysqld, ` +
      `which needs no restart. To keep admitting them, set "OFF"`;
    this.findings = actsForGroup || accounts !== "" ? [{ reason: "TlsNotRequired", message }] : [];
  }
}
