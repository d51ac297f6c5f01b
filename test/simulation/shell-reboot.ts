// `dba reboot-cluster-from-complete-outage` over simulated servers, with the real Shell's refusals.

import type { Mysqld } from "./server.ts";
import { type Arguments, ShellError, type ShellRun } from "./shell-run.ts";
import { join, refuseChannels, shareAccount } from "./shell.ts";
import { subtractSets } from "./transactions.ts";

export async function reboot(run: ShellRun, args: Arguments): Promise<void> {
  const { options, session } = args;
  const here = await run.connect(session);
  const { metadata } = here.volume;
  if (metadata?.name === undefined) throw new ShellError("Metadata Schema not found.", 51113);
  if (metadata.name !== args.positional[0]) {
    throw new ShellError("The cluster with that name does not exist.", 51101);
  }
  if (here.group.view !== undefined) throw new ShellError("The Cluster is ONLINE");
  const seed = options.primary === undefined ? here : await run.connect(options.primary);
  refuseChannels(seed);
  const others: Mysqld[] = [];
  for (const { address } of metadata.entries) {
    if (address === seed.address) continue;
    const server = await run.connect(address).catch((error: unknown) => {
      if (!(error instanceof ShellError) || error.number !== 2003) throw error;
      if (options.force === "true") return undefined;
      throw new ShellError("Could not determine if Cluster is completely OFFLINE");
    });
    if (server?.group.view !== undefined) throw new ShellError("The Cluster is ONLINE");
    if (server?.volume.metadata !== undefined) others.push(server);
    else if (server !== undefined && options.force !== "true") {
      throw new ShellError(`The instance '${address}' doesn't belong to the Cluster.`);
    }
  }
  const lacking = others.flatMap((other) => seed.volume.all.missing(other.volume.all));
  if (lacking.length > 0 && options.force !== "true") {
    throw new ShellError("To reboot a Cluster with GTID conflits, use 'force' and 'primary'");
  }
  const reason = others.map((other) => incompatibility(seed, other)).find(Boolean);
  if (reason !== undefined && options.force !== "true") {
    throw new ShellError(`An instance has an incompatible GTID set with the seed (${reason})`);
  }
  for (const server of [seed, ...others]) run.lock(server);
  await run.after(300, () => {
    run.world.groups.leave(seed);
    seed.superReadOnly = false;
  });
  const passwords = run.world.newPasswords();
  await run.after(1_500, () => {
    if (!seed.active) throw new ShellError("Lost connection", 2013);
    seed.offlineMode = false;
    const force = options.force === "true";
    // No agent can foresee such a write. Its member diverges, as by a write just after the reboot.
    const ahead = lacking.some((one) => !run.isLaterWriteByHand(one));
    run.world.deeds.reboots(seed, { force, ahead });
    // On the seed alone, with the binary log on.
    const { executed } = seed.volume;
    const number = executed.last(seed.uuid) + 1;
    seed.volume.execute({ source: seed.uuid, number, effect: { type: "account", passwords } });
    run.world.groups.bootstrap(seed, metadata.groupName);
  });
  await run.after(50, () => seed.volume.credential = passwords);
  for (const target of others) await rejoinAfterReboot(run, seed, target);
  run.result = { class: "Cluster", name: metadata.name };
}

async function rejoinAfterReboot(run: ShellRun, seed: Mysqld, target: Mysqld): Promise<void> {
  try {
    if (incompatibility(seed, target) !== undefined) return;
    refuseChannels(target);
    run.world.damage.joins(target, seed);
    await run.after(100, () => run.world.groups.leave(run.reach(target.address)));
    await shareAccount(run, seed, target);
    await run.after(100, () => run.helps(target));
    await join(run, { primary: seed, target, writes: true });
    const { address, uuid } = target;
    await run.commit(seed, { type: "changeUuid", uuid, address });
  } catch (error) {
    if (!(error instanceof ShellError)) throw error; // only a note; the reboot continues
  } finally {
    target.helper = undefined;
    run.disconnect(target);
  }
}

/** Why the Shell takes a member for unable to follow the seed. Relay logs do not count here. */
function incompatibility({ volume: seed }: Mysqld, { volume }: Mysqld): string | undefined {
  if (seed.executed.missing(volume.executed).length > 0) return "GTIDs diverged";
  if (subtractSets(seed.purged, volume.executed.text) !== "") {
    return "former has missing transactions";
  }
  return volume.executed.size === 0 ? "former has an empty GTID set" : undefined;
}
