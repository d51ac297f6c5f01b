// The tasks that keep caches and binary logs within the container's memory and the volume.

import type { Uses } from "../context.ts";
import type { Task } from "../observe/task.ts";

export function createLimitTasks(parts: Uses<"clock">): Task[] {
  void parts;
  return [];
}
