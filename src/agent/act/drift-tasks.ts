// The tasks that compare the server with the spec and with the other members.

import { ErrantObserver } from "../observe/errant.ts";
import { MetadataObserver, type MetadataOptions } from "../observe/metadata.ts";
import { OverrideObserver, type OverrideOptions } from "../observe/overrides.ts";
import { SchemaObserver, type SchemaOptions } from "../observe/schemas.ts";
import type { Task } from "../observe/task.ts";

export function createDriftTasks(parts: MetadataOptions & OverrideOptions & SchemaOptions): Task[] {
  return [
    new MetadataObserver(parts),
    new OverrideObserver(parts),
    new SchemaObserver(parts),
    new ErrantObserver(parts),
  ];
}
