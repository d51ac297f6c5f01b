// Damaged pages. A bad page stays unnoticed until a client, the applier or a page check reads it,
// and a clone copies it. This file also stands in for mysqld.sh and the agent's page check, which
// need files.

import type { Incarnation } from "./instance.ts";
import type { Mysqld } from "./server.ts";
import type { World } from "./world.ts";

const PAGE_CHECK_MS = 10_000;

/** Lets half a second's worth of crashes and page checks happen. */
export function stepPages(world: World): void {
  for (const instance of [...world.instances, ...world.strays]) {
    const { server, server: { volume } } = instance;
    if (!server.active) continue;
    if (volume.isCrashing) crash(world, instance);
    else if (volume.pageCheck && server.group.state === "ONLINE" && instance.agent?.process.runs) {
      volume.pageCheck.doneMs += 500;
      if (volume.pageCheck.doneMs >= PAGE_CHECK_MS) finishCheck(world, server);
    }
  }
}

/** A client reads the page. */
export function readPage(world: World, instance: Incarnation): void {
  if (instance.server.active && instance.server.volume.hasBadPage) crash(world, instance);
}

/** A client changes a row in the page. Every applier that has the bad page crashes on that. */
export function updatePage(world: World): void {
  const [writer] = world.groups.writers();
  const instance = world.instances.find(({ server }) => server === writer);
  if (writer === undefined || instance === undefined) return;
  if (writer.volume.hasBadPage) return crash(world, instance);
  world.groups.submit(writer, { effect: { type: "updatePage" }, done: () => {} });
}

export function markAsDamaged(world: World, { address, volume }: Mysqld): void {
  if (volume.damagedSince !== undefined) return;
  world.note(`${address} is marked as damaged`);
  volume.damagedSince = world.clock.monotonic();
  volume.pageCheck = undefined;
  const { donor } = volume;
  if (donor?.damagedSince === undefined && donor !== undefined) {
    donor.pageCheck ??= { state: "requested", doneMs: 0 };
  }
}

function finishCheck(world: World, server: Mysqld): void {
  if (server.volume.hasBadPage) return markAsDamaged(world, server);
  server.volume.pageCheck = undefined;
  server.volume.donor = undefined;
}

function crash(world: World, instance: Incarnation): void {
  const { server } = instance;
  world.note(`${server.address} crashes`);
  if (server.volume.hasBadPage) markAsDamaged(world, server);
  if (server.group.appliesAlone) world.damage.crashesAsSeed(instance);
  instance.killServer();
}
