// A client whose table lock blocks a member's applier. It never lets go, and when its connection is
// closed, it reconnects and takes the lock again, until the end of the run.

import type { World } from "./world.ts";

/** An administrator also gets into a fenced server, and fencing does not close its connection. */
export type LockHolder = { readonly id: number; readonly isAdministrator: boolean };

const RECONNECT_MS = 7_000;
/** The writers' connections have lower IDs. */
export const FIRST_HOLDER_ID = 1_000;

export function holdLock(world: World, ordinal: number, isAdministrator: boolean): void {
  let retryAt = 0;
  const poll = (): void => {
    world.clock.setTimer(500, poll);
    const now = world.clock.monotonic();
    const server = world.instances[ordinal]?.server;
    if (server?.lockHolder !== undefined) retryAt = now + RECONNECT_MS;
    if (server === undefined || now < retryAt || !server.active || server.volume.rows === 0) return;
    // On the only writable server, the lock would block the application instead of the applier.
    const isReplica = server.superReadOnly || world.multiPrimary;
    if (!isReplica || !(server.open && !server.hasLagFence || isAdministrator)) return;
    server.lockHolder = { id: FIRST_HOLDER_ID + Math.floor(now), isAdministrator };
    retryAt = now + RECONNECT_MS;
    world.note(`a client locks a table on ${server.address}`);
  };
  poll();
}
