// A client that writes numbered rows through the primary Service, and knows which were acknowledged. As pools
// do, it keeps its connection as long as that is there, whatever the server answers; a new one is made only to a
// Pod that is ready.

import type { Process } from "./clock.ts";
import type { Incarnation } from "./instance.ts";
import type { World } from "./world.ts";

export const CLIENT = "client";
const EVERY_MS = 400;
const PATIENCE_MS = 5_000;
/** So long a pool keeps a connection on which every write is refused. */
const REFUSED_MS = 15_000;

type Connection = {
  readonly instance: Incarnation;
  readonly run: Process;
  /** Its agent runs, */
  readonly watched: boolean;
  /** and has seen that it is the primary. */
  writes?: boolean;
  refusedSince?: number | undefined;
};

export class Writer {
  readonly #world: World;
  /** To which of several primaries it goes. */
  readonly #ordinal: number;
  #connection: Connection | undefined;
  #waitingSince: number | undefined;
  /** When the last write was acknowledged. */
  acknowledgedAt = -Infinity;

  constructor(world: World, ordinal = 0) {
    this.#world = world;
    this.#ordinal = ordinal;
    this.#next();
  }

  #next(): void {
    this.#world.clock.setTimer(EVERY_MS, () => {
      this.#write();
      this.#next();
    });
  }

  #write(): void {
    const { clock, network } = this.#world;
    const now = clock.monotonic();
    if (this.#waitingSince !== undefined) {
      if (now - this.#waitingSince < PATIENCE_MS) return;
      this.#waitingSince = undefined;
      this.#close();
    }
    const connection = this.#connected();
    if (connection === undefined) return;
    const { server } = connection.instance;
    if (!server.active || !network.connects(CLIENT, connection.instance.place)) {
      this.#waitingSince = now;
      return;
    }
    if (!server.open) return this.#close();
    if (server.superReadOnly) return this.#refused(connection, now);
    connection.refusedSince = undefined;
    connection.writes = true;
    this.#submit(connection, now);
  }

  #submit({ instance: { place, server } }: Connection, now: number): void {
    const { acknowledged, clock, groups, network } = this.#world;
    const row = this.#world.newRow();
    this.#waitingSince = now;
    groups.submit(server, {
      effect: { type: "row", row },
      done: (outcome) => {
        this.#waitingSince = undefined;
        const heard = server.active && network.connects(CLIENT, place);
        if (typeof outcome === "string" || !heard) return;
        acknowledged.set(row, outcome);
        this.acknowledgedAt = clock.monotonic();
      },
    });
  }

  // A running agent closes its clients' connections when its server is demoted.
  #refused(connection: Connection, now: number): void {
    connection.refusedSince ??= now;
    if (now - connection.refusedSince < REFUSED_MS) return;
    const { server, server: { address } } = connection.instance;
    const elsewhere = this.#world.groups.writers().some((one) => one !== server);
    const saw = elsewhere && connection.watched && connection.writes === true &&
      connection.instance.agent?.neverStopped === true;
    if (saw && !this.#world.apiTrouble) {
      this.#world.blame("too long", `clients stay with ${address}, which refuses their writes`);
    }
    this.#close();
  }

  #connected(): Connection | undefined {
    const known = this.#connection;
    if (known !== undefined && known.run === known.instance.server.process && !known.run.dead) {
      return known;
    }
    this.#close();
    const { network } = this.#world;
    const instance = this.#selected();
    if (instance === undefined || instance.gone || !instance.endpoint) return undefined;
    const { server } = instance;
    if (!server.active || !server.open || !network.connects(CLIENT, instance.place)) {
      return undefined;
    }
    if (server.holding && server.superReadOnly) return undefined;
    const watched = instance.agent?.process.runs === true;
    server.clients.add(this.#end);
    return this.#connection = { instance, run: server.process, watched };
  }

  // In multi-primary by the role label, else by name.
  #selected(): Incarnation | undefined {
    const { instances, multiPrimary, servicePod } = this.#world;
    if (!multiPrimary) return servicePod === undefined ? undefined : instances[servicePod];
    const primaries = instances.filter(({ endpoint, ordinal }) =>
      endpoint && this.#world.podLabel(ordinal) === "primary"
    );
    return primaries.at(this.#ordinal % (primaries.length || 1));
  }

  readonly #end = (): void => this.#close();

  #close(): void {
    this.#connection?.instance.server.clients.delete(this.#end);
    this.#connection = undefined;
  }
}
