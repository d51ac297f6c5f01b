// Tells the agent whether mysqld is running in the other container.
//
// The marker is a named pipe that mysqld holds open. The kernel closes it when the process ends, so
// the answer is also right if the whole container was killed and nothing could remove the marker.

import { constants } from "node:fs";
import { open } from "node:fs/promises";

export const RUNNING_MARKER_FILE = "mysqld.running";

/**
 * Opening a pipe for writing without blocking fails unless a process has it open. In an image
 * without mkfifo, the marker is a plain file, and its presence counts.
 */
export async function isServerRunning(runDirectory: string): Promise<boolean> {
  const flags = constants.O_WRONLY | constants.O_NONBLOCK;
  const marker = await open(`${runDirectory}/${RUNNING_MARKER_FILE}`, flags).catch(() => undefined);
  await marker?.close();
  return marker !== undefined;
}
