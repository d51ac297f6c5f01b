// Compares the live definitions with those from before the mistake.

import { TerminalError } from "../../base/errors.ts";
import type { Definition } from "../../mysql/dump/write/definitions.ts";
import type { Session } from "../../mysql/session.ts";
import {
  describeObject,
  type DroppedObject,
  findDefinition,
  holdsSameRows,
  isSameDefinition,
} from "./objects.ts";
import { isStagedTrigger } from "./staging.ts";

export class LiveObjects {
  readonly #live: Session;
  readonly #dropped: ReadonlyMap<string, DroppedObject>;
  readonly #warn: (text: string) => void;

  constructor(live: Session, dropped: readonly DroppedObject[], warn: (text: string) => void) {
    this.#live = live;
    this.#dropped = new Map(dropped.map((one) => [one.kind + one.id, one]));
    this.#warn = warn;
  }

  /** @throws TerminalError unless each live object is unchanged, or the mistake has dropped it */
  async findMissing<T extends Definition>(objects: readonly T[]): Promise<T[]> {
    const missing: T[] = [];
    const replaced = new Set<string>();
    for (const object of objects) {
      const found = await findDefinition(this.#live, object);
      const dropped = this.#dropped.get(object.kind + object.id);
      const matches = (compare: typeof isSameDefinition): boolean =>
        found !== undefined && [object, dropped?.recreated].some((one) => compare(found, one));
      const name = describeObject(object);
      if (dropped === undefined) {
        if (!matches(holdsSameRows)) {
          throw new TerminalError(
            `${name} was altered since the mistake. If it only got a unique or functional index, ` +
              "drop that index, and repeat the command",
          );
        }
      } else if (found === undefined || isStagedTrigger(found.statement, dropped)) {
        missing.push(object);
      } else if (!matches(holdsSameRows)) replaced.add(name);
      else if (!matches(isSameDefinition)) {
        this.#warn(
          `${name} keeps its present indexes and comment, which differ from the earlier ones`,
        );
      }
    }
    if (replaced.size === 0) return missing;
    throw new TerminalError(
      `since the mistake, another definition has taken the name of ${[...replaced].join(", ")}. ` +
        "Save the contents of each and drop it, or give it its earlier definition",
    );
  }
}
