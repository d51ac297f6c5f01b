// Rotates the password of the agents' MySQL account when its Secret changes. The updated Secret
// reaches the Pods at different times, so agents also try previous passwords. The primary's agent
// sets the new password, and the change replicates. Each other agent passes the new password to
// MySQL Shell once its local server accepts that password.
//
// The previous password is discarded after ten minutes. It is kept longer while a member is outside
// the group, because that member's server knows only the previous password.

import type { Secret } from "../../../base/secret.ts";
import { ACCESS_DENIED, type Login, type Session, sqlErrno } from "../../../mysql/session.ts";
import { allMembersOnline } from "../../decide/facts.ts";
import { isPasswordRejection } from "../../observe/failures.ts";
import type { PasswordRotatingConnector } from "./secret-login.ts";
import type { ServerView, Task, TaskDeclaration, TaskView } from "../task.ts";

type RotationOptions = {
  readonly agentConnector: Pick<PasswordRotatingConnector, "open" | "recordPassword">;
  /** Opens a session on the local server, without trying fallback passwords. @throws SqlError */
  readonly openAs: (login: Login) => Promise<Session>;
  /** Passes the new password on to MySQL Shell. Called once the local server accepts it. */
  readonly adoptPassword: (password: Secret) => Promise<void>;
};

export class AgentPasswordRotation implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "agent-password-rotation",
    runsOn: "server",
    whilePaused: "observe",
    writes: ["the rotation of the agents' password"],
    intervalMs: 10_000,
    activity: "rotating the password of the agents' account",
    remedy: {
      when: isPasswordRejection,
      text: "Put a password that the policy accepts, or the previous one, into the Secret",
    },
    testedBy: "contract/mysql-agent-password.test.ts",
  };
  readonly #options: RotationOptions;
  /**
   * Records the last completed rotation: whether this member was the primary, whether the option
   * file verifies, and which password the Secret held. The task is idle until one of them changes.
   */
  #completedState = "";

  constructor(options: RotationOptions) {
    this.#options = options;
  }

  /** A secondary refuses the new password until the primary has set it, which can take minutes. */
  isExpected(error: unknown, { actsForGroup }: TaskView): boolean {
    return !actsForGroup && sqlErrno(error) === ACCESS_DENIED;
  }

  async run({ actsForGroup, local, mayWrite }: ServerView): Promise<void> {
    const isPrimary = actsForGroup && mayWrite;
    const { agentConnector: account, adoptPassword, openAs } = this.#options;
    const login = await account.recordPassword();
    const state = `${isPrimary} ${login.ca === undefined} ${login.password.reveal()}`;
    if (state === this.#completedState) return;
    const { session, hasOld } = isPrimary
      ? await account.open(allMembersOnline(local))
      : { session: await openAs(login), hasOld: false };
    session.close();
    await adoptPassword(login.password);
    if (!hasOld) this.#completedState = state;
  }
}
