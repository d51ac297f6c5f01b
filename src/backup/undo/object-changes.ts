// Records the objects that the named statements drop and create. Loading a dump file does both.

import { TerminalError } from "../../base/errors.ts";
import type { OriginalEventState } from "../../mysql/archive/event-states.ts";
import type { ObjectName } from "../../mysql/dump/write/definitions.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { describeGtidSet, type Gtid, GtidSet } from "../../mysql/replication/gtid.ts";
import {
  describeObject,
  type DroppedObject,
  findDefinition,
  readDroppedObjects,
} from "./objects.ts";
import type { Workspace } from "./workspace.ts";

const MAX_LISTED_OBJECTS = 20;

export class ObjectChanges {
  /** Each object as it was before the mistake. */
  readonly dropped: DroppedObject[] = [];
  readonly warnings: string[] = [];

  readonly #work: Workspace;
  readonly #droppedKeys = new Set<string>();
  /** The objects that did not exist before the mistake, with the transactions that created them. */
  readonly #created = new Map<string, ObjectName & { readonly gtid: string }>();
  readonly #indexChanges = new GtidSet();

  constructor(work: Workspace) {
    this.#work = work;
  }

  #keyOf({ kind, name, schema }: ObjectName): string {
    return kind + this.#work.keyOf(schema, name);
  }

  isNew(object: ObjectName): boolean {
    return this.#created.has(this.#keyOf(object));
  }

  isDropped(object: ObjectName): boolean {
    return this.#droppedKeys.has(this.#keyOf(object));
  }

  /** Call it before the statement runs. Returns all objects that the statement removes. */
  async recordDrop(
    targets: readonly ObjectName[],
    events: readonly OriginalEventState[],
  ): Promise<ObjectName[]> {
    const warn = (text: string): void => void this.warnings.push(text);
    const objects = await readDroppedObjects(this.#work.scratch, targets, events, warn);
    for (const object of objects) {
      if (this.isNew(object) || this.isDropped(object)) continue;
      this.#droppedKeys.add(this.#keyOf(object));
      this.dropped.push(object);
    }
    return objects;
  }

  /** Call it before the statement runs, which may have IF NOT EXISTS. */
  async recordCreation(object: ObjectName, gtid: string): Promise<void> {
    if (this.isDropped(object) || await findDefinition(this.#work.scratch, object)) return;
    this.#created.set(this.#keyOf(object), { ...object, gtid });
  }

  recordIndexChange(gtid: Gtid): void {
    this.#indexChanges.add(gtid);
  }

  /** @throws TerminalError if the mistake has done nothing else */
  reportIndexChanges(hasChangedRows: boolean): void {
    if (this.#indexChanges.size === 0) return;
    const text = "an undo does not revert the changes to indexes or table options in " +
      describeGtidSet(String(this.#indexChanges));
    if (!hasChangedRows) throw new TerminalError(text);
    this.warnings.push(text);
  }

  /** An undo drops nothing. @throws TerminalError if the mistake has no other kind of schema change */
  reportNewObjects(): void {
    const created = [...this.#created.values()];
    const [first] = created;
    if (first === undefined) return;
    const names = created.slice(0, MAX_LISTED_OBJECTS).map(describeObject);
    if (created.length > names.length) names.push(`${created.length - names.length} more`);
    if (this.dropped.length === 0) {
      throw new TerminalError(
        `an undo drops nothing, but transaction ${first.gtid} is a CREATE statement. Leave out such ` +
          `transactions, and drop what you do not need of ${names.join(", ")}`,
      );
    }
    this.warnings.push(
      "the mistake has created objects that stay, with all their rows. Drop those that you do not " +
        `need: ${names.join(", ")}`,
    );
  }

  /** Removes the mistake's own objects from the scratch server, so that the dropped ones can return. */
  async clearScratch(): Promise<void> {
    const { scratch } = this.#work;
    for (const object of [...this.#created.values(), ...this.dropped]) {
      const { kind, name, schema } = object;
      if (kind === "DATABASE" || await findDefinition(scratch, object) === undefined) continue;
      await scratch.query(`SET foreign_key_checks = OFF;
        DROP ${kind} ${quoteIdentifier(schema, name)}; SET foreign_key_checks = ON`);
    }
  }
}
