// The tasks that check and repair the accounts that the Cluster needs.

import type { Uses } from "../context.ts";
import type { Task } from "../observe/task.ts";

export function createAccountTasks(parts: Uses<"clock">): Task[] {
  void parts;
  return [];
}
