// Keeps a system account that exists only while its feature is configured.

import type { Secret } from "../../../base/secret.ts";
import type { AccountDefinition } from "../../../mysql/accounts/accounts.ts";
import { hashPassword } from "../../../mysql/accounts/password-hash.ts";
import { planAccount, planDrop, systemPolicyOf } from "../../../mysql/accounts/plan-account.ts";
import { readAccounts } from "../../../mysql/accounts/read-accounts.ts";
import { runSteps } from "../../../mysql/accounts/repair.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { RunResult } from "../task.ts";
import {
  findAccount,
  findAccountProblemKind,
  hasPassword,
  needsAuthPluginChange,
} from "./account-damage.ts";

export type FeatureAccountOptions = ContextFields<"clusterUid" | "log" | "login"> & {
  readonly local: Pick<LocalServerObserver, "open" | "session">;
};

type FeatureAccount = {
  readonly account: AccountDefinition;
  /** Undefined if the account must not exist. */
  readonly password: Secret | undefined;
  /** Opens a session that may grant the account's privileges. */
  readonly open: () => Promise<Session>;
};

/** One run of the account's task. The next run verifies a change. */
export async function reconcileFeatureAccount(
  { account, open, password }: FeatureAccount,
  { clusterUid, local: { session }, log, login }: FeatureAccountOptions,
): Promise<RunResult> {
  if (session === undefined) return "skipped";
  const { others = [], password: own, user } = await login();
  const all = await readAccounts(session, [account.user, user]);
  // After a dump has replaced the grant tables, a failed statement would lock the agents out.
  const agent = findAccount(all, { user, host: "%" });
  if (agent === undefined || !hasPassword(agent, [own, ...others])) return "skipped";
  const found = findAccount(all, account);
  if (password === undefined && found === undefined) return Infinity;
  if (
    password && found && !needsAuthPluginChange(found) &&
    !findAccountProblemKind(account, found, [password])
  ) return;
  const hash = password && hashPassword(password.reveal(), `${account.user} ${clusterUid}`);
  const steps = hash ? planAccount(systemPolicyOf(account), found, { hash }) : planDrop(account);
  using writer = await open();
  await runSteps(writer, steps);
  log.info(hash ? "set up an account" : "dropped an account", { user: account.user });
}
