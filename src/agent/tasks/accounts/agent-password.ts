// Rotates the password of the agents' account when its Secret changes. The new Secret reaches the
// Pods at different times, so agents also try previous passwords. The primary's agent sets the new
// password, which replicates. Each other agent starts using it for MySQL Shell once its local
// server accepts it.
//
// The previous password is discarded after ten minutes, but not while a member is missing, because
// that member's server knows only the previous password.

import type { Finding } from "../../../api/agent/findings.ts";
import type { Secret } from "../../../base/secret.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../../mysql/session.ts";
import { allMembersOnline } from "../../decide/facts.ts";
import { RepeatedFailure } from "../../observe/failures.ts";
import type { SecretLogin } from "./secret-login.ts";
import type { Task, TaskInput, TaskRounds } from "../task.ts";

type RotationOptions = {
  readonly account: Pick<SecretLogin, "open" | "recordPassword">;
  /** Opens a session on the local server with exactly this login. @throws SqlError */
  readonly openAs: (login: Login) => Promise<Session>;
  /** Passes the new password on to MySQL Shell. Called once the local server accepts it. */
  readonly adoptPassword: (password: Secret) => Promise<void>;
};

const CHECK_INTERVAL_MS = 10_000;

export class AgentPasswordRotation implements Task {
  readonly name = "agent-password-rotation";
  readonly retryMs = CHECK_INTERVAL_MS;
  readonly #options: RotationOptions;
  /** Whether the member was the primary, and its password, when a rotation last completed. */
  #completedState = "";
  readonly #failure = new RepeatedFailure(
    "rotating the password of the agents' account",
    "If a password policy refuses it, put another password, or the previous one, into the Secret",
  );

  constructor(options: RotationOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failure.findings;
  }

  poll(
    { actsForGroup: isPrimary, local }: Pick<TaskInput, "actsForGroup" | "local">,
    rounds: TaskRounds,
  ): void {
    if (local.server !== "up") return this.#failure.succeeded();
    rounds.startIfDue(async () => {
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
