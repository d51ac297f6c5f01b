// The tasks that compare the server with the spec and with the other members.

import type { Uses } from "../context.ts";
import type { Task } from "../observe/task.ts";

export function createDriftTasks(parts: Uses<"clock">): Task[] {
  void parts;
  return [];
}
