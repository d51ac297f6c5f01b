// Checks when a server admits clients: only after its group is recorded, only as a member with a
// quorum, and only with all rows that were acknowledged before it came ONLINE.

import type { Process } from "./clock.ts";
import type { Incarnation } from "./instance.ts";
import type { Transaction } from "./transactions.ts";
import type { World } from "./world.ts";

type Seen = {
  /** The run of its server that was seen last. */
  readonly run: Process;
  readonly open: boolean;
  /** When it was last ONLINE in the majority. */
  readonly insideAt: number;
  /** How many rows were acknowledged by then. */
  readonly rows: number;
  /** What was acknowledged at the last look before it came ONLINE. */
  readonly owed: ReadonlyMap<number, Transaction> | undefined;
};

/** How often it is looked. */
const STEP_MS = 500;

export class Entrance {
  readonly #world: World;
  readonly #seen = new Map<Incarnation, Seen>();

  constructor(world: World) {
    this.#world = world;
  }

  /** `left`: a person has taken the Cluster over, as its agent believes. */
  look(instance: Incarnation, left: boolean): void {
    const { acknowledged, groups, recorded } = this.#world;
    const { agent, server } = instance;
    if (!server.active) return;
    const { address, open, process: run } = server;
    if (open && !recorded) this.#blame(`${address} lets clients in, and is not recorded`);
    const known = this.#seen.get(instance);
    const before = known?.run === run ? known : undefined;
    const online = server.group.state === "ONLINE";
    const now = this.#world.clock.monotonic();
    const insideAt = online && groups.seesMajority(server) ? now : before?.insideAt ?? -Infinity;
    const owed = online
      ? before?.owed ?? new Map([...acknowledged].slice(0, before?.rows))
      : undefined;
    this.#seen.set(instance, { run, open, insideAt, rows: acknowledged.size, owed });
    if (!open || before?.open === true) return;
    if (before === undefined) return this.#blame(`${address} lets clients in as soon as it runs`);
    // Who is not there, or was told to keep away, closes nothing.
    if (left || agent?.process.runs !== true) return;
    // It may have lost the majority since its agent looked. Admitting clients takes three statements:
    // the observation, the check of a standby's write lock, and the change itself.
    if (now - insideAt > STEP_MS + 3 * server.slowMs) {
      this.#blame(`${address} begins to let clients in outside the majority`);
    }
    // A person may have given some of them up since.
    const lacking = [...owed ?? []].filter(([row, transaction]) =>
      acknowledged.get(row) === transaction &&
      server.volume.executed.get(transaction) !== transaction
    );
    if (lacking.length > 0) {
      this.#blame(`${address} lets clients in and lacks ${lacking.length} rows from before`);
    }
  }

  #blame(what: string): void {
    this.#world.blame("open too early", what);
  }
}
