// The tasks that check and repair the accounts that the Cluster needs.

import type { Task } from "../observe/task.ts";
import { AccountKeeper, type AccountKeeperOptions } from "./accounts/account-keeper.ts";

type Parts =
  & Omit<AccountKeeperOptions, "readAccounts">
  & Partial<Pick<AccountKeeperOptions, "readAccounts">>;

export function createAccountTasks(parts: Parts): Task[] {
  const { readAccounts } = parts;
  return readAccounts === undefined ? [] : [new AccountKeeper({ ...parts, readAccounts })];
}
