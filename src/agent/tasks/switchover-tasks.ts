// The tasks that report what blocks a switchover or an action.

import type { Task } from "../observe/task.ts";
import type { Actor } from "../act/actor.ts";
import { ConnectionReserve, type ReserveOptions } from "./connection-reserve.ts";
import type { Drainer } from "../act/drain.ts";
import { type CheckOptions, SwitchoverCheck } from "./switchover-check.ts";

type Parts = CheckOptions & ReserveOptions & { readonly actor: Actor; readonly drainer: Drainer };

export function createSwitchoverTasks(parts: Parts): Task[] {
  const { actor, drainer } = parts;
  const reporter: Task = {
    get findings() {
      return [...actor.findings, ...drainer.refusals.findings];
    },
    look: () => {},
  };
  return [new SwitchoverCheck(parts), new ConnectionReserve(parts), reporter];
}
