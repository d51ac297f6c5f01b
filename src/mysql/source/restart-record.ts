// Publishes a group's forced restarts to its standbys, as a tag in the AdminAPI's metadata. Such a
// restart may drop transactions, whose GTIDs the group then gives to new ones. The GTID sets alone
// show nothing of that once the numbers are used again.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import type { Session } from "../session.ts";
import { readClusterTag, writeClusterTag } from "./site-record.ts";

const restartsSchema = z.array(z.object({
  id: z.string(),
  /** The group's own GTIDs with which it restarted. */
  kept: z.string(),
}));

export type ForcedRestart = z.infer<typeof restartsSchema>[number];

const TAG = "operator_restarts";
const MAX_RESTARTS = 32;

/** Oldest first. @throws SqlError */
export async function readForcedRestarts(session: Session): Promise<ForcedRestart[]> {
  const text = await readClusterTag(session, TAG);
  return text === undefined ? [] : restartsSchema.safeParse(parseJson(text)).data ?? [];
}

/** Appends the restart, unless it is recorded. @throws SqlError */
export async function recordForcedRestart(session: Session, restart: ForcedRestart): Promise<void> {
  const known = await readForcedRestarts(session);
  if (known.some(({ id }) => id === restart.id)) return;
  await writeClusterTag(session, TAG, [...known, restart].slice(-MAX_RESTARTS));
}
