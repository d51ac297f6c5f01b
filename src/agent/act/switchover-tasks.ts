// The tasks that report what blocks a switchover or an action.

import type { Uses } from "../context.ts";
import type { Task } from "../observe/task.ts";

export function createSwitchoverTasks(parts: Uses<"clock">): Task[] {
  void parts;
  return [];
}
