// The tasks that keep caches and binary logs within the container's memory and the volume.

import type { Uses } from "../context.ts";
import { AllowanceObserver } from "./limits/granted-resources.ts";
import type { DiskPorts } from "../observe/disk.ts";
import type { LocalObserver } from "../observe/local.ts";
import { LogReaders, type ReadersOptions } from "./limits/log-readers.ts";
import { OutOfMemoryObserver } from "./limits/out-of-memory.ts";
import type { Task } from "../observe/task.ts";
import type { AgentSettings } from "../settings.ts";
import type { LogArchive } from "./archive/archive.ts";
import { LogPurger } from "./limits/log-purger.ts";
import type { Account } from "./accounts/secret-login.ts";
import { ServerSizes } from "./limits/server-sizes.ts";

type LimitParts = ReadersOptions & Uses<"client" | "dataClaim"> & {
  readonly config: { readonly runDirectory: string };
  readonly settings: Pick<AgentSettings, "archive">;
  readonly local: LocalObserver;
  readonly disk: DiskPorts;
  readonly archive: LogArchive;
  readonly rootAccount: Account;
};

export function createLimitTasks(parts: LimitParts): Task[] {
  const { clock, config, disk: { volume }, rootAccount, settings } = parts;
  if (volume === undefined) return [];
  const allowance = new AllowanceObserver(parts);
  const purger = new LogPurger({
    ...parts,
    allowance,
    volume,
    readers: new LogReaders(parts),
    archive: settings.archive === undefined ? undefined : parts.archive,
    rootLogin: rootAccount.login,
  });
  const sizes = new ServerSizes({ ...parts, allowance, volume });
  return [sizes, purger, new OutOfMemoryObserver(config.runDirectory, clock)];
}
