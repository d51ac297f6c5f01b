// Rotates the password of the agents' MySQL account when its Secret changes. The updated Secret
// reaches the Pods at different times, so agents also try previous passwords. The primary's agent
// sets the new password, and the change replicates. Each other agent passes the new password to
// MySQL Shell once its local server accepts that password.
//
// The previous password is discarded after ten minutes. It is kept longer while a member is outside
// the group, because that member's server knows only the previous password.

import type { Finding } from "../../../api/agent/findings.ts";
import type { Secret } from "../../../base/secret.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../../mysql/session.ts";
import { allMembersOnline } from "../../decide/facts.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import type { PasswordRotatingConnector } from "./secret-login.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

type RotationOptions = {
  readonly account: Pick<PasswordRotatingConnector, "open" | "recordPassword">;
  /** Opens a session on the local server, without trying fallback passwords. @throws SqlError */
  readonly openAs: (login: Login) => Promise<Session>;
  /** Passes the new password on to MySQL Shell. Called once the local server accepts it. */
  readonly adoptPassword: (password: Secret) => Promise<void>;
};

const CHECK_INTERVAL_MS = 10_000;

export class AgentPasswordRotation implements Task {
  readonly name = "agent-password-rotation";
  readonly retryMs = CHECK_INTERVAL_MS;
  readonly #options: RotationOptions;
  /**
   * Records the last completed rotation: whether this member was the primary, and which password
   * the Secret held. The task is idle until one of the two changes.
   */
  #completedState = "";
  readonly #failure = new ConsecutiveFailureCounter(
    "rotating the password of the agents' account",
    "If the password policy rejects the new password, put a compliant password or the previous password into the Secret",
  );

  constructor(options: RotationOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll(
    { actsForGroup: isPrimary, local }: Pick<TaskInput, "actsForGroup" | "local">,
    scheduler: TaskScheduler,
  ): void {
    if (local.server !== "up") return this.#failure.succeeded();
    scheduler.startIfDue(async () => {
      try {
        await this.#rotate(isPrimary, allMembersOnline(local));
        this.#failure.succeeded();
        return CHECK_INTERVAL_MS;
      } catch (error) {
        // "Access denied" is expected on a secondary. Its server refuses the new password until the
        // kubelet has updated the Secret in the primary's Pod and the primary has set that
        // password. This can take minutes.
        if (!isPrimary && sqlErrno(error) === ACCESS_DENIED) this.#failure.succeeded();
        else this.#failure.failed(error);
        throw error;
      }
    });
  }

  async #rotate(isPrimary: boolean, mayDiscardOld: boolean): Promise<void> {
    const { account, adoptPassword, openAs } = this.#options;
    const login = await account.recordPassword();
    const state = `${isPrimary} ${login.password.reveal()}`;
    if (state === this.#completedState) return;
    const { session, hasOld } = isPrimary
      ? await account.open(mayDiscardOld)
      : { session: await openAs(login), hasOld: false };
    session.close();
    await adoptPassword(login.password);
    if (!hasOld) this.#completedState = state;
  }
}
