// Faults that leave a member half alive. faults.ts has the others.

import type { Carry } from "./faults.ts";
import { readPage, updatePage } from "./pages.ts";
import type { FaultKind } from "./schedule.ts";

export const GRAY_FAULTS = {
  damagePage: (world, { server }) => {
    if (server.volume.metadata === undefined) return;
    server.volume.hasBadPage = true;
    world.hasBadPages = world.hasDamagedData = true;
  },
  readPage: (world) => world.instances.forEach((instance) => readPage(world, instance)),
  updatePage,
  checkPages: ({ servers }) => {
    for (const { volume } of servers) {
      if (volume.damagedSince === undefined) volume.pageCheck ??= { state: "requested", doneMs: 0 };
    }
  },
  crashOnApply: (world, { server: { volume } }, { forMs }) => {
    volume.fatal = volume.backlog[0];
    world.clock.setTimer(forMs, () => volume.fatal = undefined);
  },
  // mysqld aborts at a failed write sooner or later, and does not start until the mount is repaired.
  readOnlyMount: (world, instance, { dice, forMs }) => {
    const { server } = instance;
    server.volume.isReadOnly = server.diskStalled = true;
    world.clock.setTimer(dice * forMs, () => instance.killServer());
    world.clock.setTimer(forMs, () => server.volume.isReadOnly = server.diskStalled = false);
  },
  // The agent's test write takes up to 20 s, and the applier falls behind.
  slowDisk: (world, { server }, { dice, forMs }) => {
    server.diskWriteMs = 500 + dice * 20_000;
    server.applierLagMs = Math.min(forMs, 20_000);
    world.clock.setTimer(forMs, () => server.diskWriteMs = 0);
  },
  // As when a firewall loses its state. New connections work.
  loseConnections: ({ network, servers }) => {
    network.generation++;
    for (const { group } of servers) group.isCutOff = group.view !== undefined;
  },
  oneWay: (world, { place }, { forMs, other }) => {
    if (place === `node-${other}`) return;
    world.clock.setTimer(forMs, world.network.filter(place, `node-${other}`));
  },
  // Each machine is up to ten minutes from the API server and the operator, which have the true time.
  skewClocks: (world) => {
    for (const { place } of world.instances) {
      world.machineOf(place).wallOffsetMs += world.chance.below(1_200_000) - 600_000;
    }
  },
} satisfies Partial<Record<FaultKind, Carry>>;
