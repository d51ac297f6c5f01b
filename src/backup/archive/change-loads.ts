// Pure: finds the dump files that were loaded. A user reverts a load as a whole, but the list of
// changes spreads it over many lines, and omits its CREATE statements.

import type {
  ChangeTransaction,
  LoggedChange,
  TransactionOrigin,
} from "../../mysql/archive/changes.ts";
import type { GtidEvent } from "../../mysql/archive/events.ts";
import { type ArchivedChange, MAX_PAUSE_MS, Run, type RunOptions } from "./change-runs.ts";

const NO_CHANGE: LoggedChange = { kind: "DDL", tables: [], bytes: 0, rows: 0, counts: [] };
const FIRST_STATEMENT = /^(\/\*!\d+ )?DROP (TABLE|DATABASE) IF EXISTS /i;

export type ArchivedLoad = ArchivedChange & {
  /**
   * Set if a transaction of an unknown session followed without a pause. After a failover, the load's
   * last transactions come from the new primary's log, which does not have their session.
   */
  readonly mayContinue?: true;
};

type Options = Omit<RunOptions, "onChange"> & { readonly onChange: (load: ArchivedLoad) => void };
type Load = { readonly run: Run; lastAt: number; createsTable: boolean; mayContinue: boolean };

/** A load is one session's DROP ... IF EXISTS, with the DDL and inserts that follow without a pause. */
export class LoadFinder {
  readonly #options: Options;
  readonly #bySession = new Map<string, Load>();

  constructor(options: Options) {
    this.#options = options;
  }

  add(start: GtidEvent, found: ChangeTransaction | undefined, origin: TransactionOrigin): void {
    const { session, statement } = origin;
    if (session === undefined) {
      for (const load of this.#bySession.values()) {
        load.mayContinue ||= start.committedAt - load.lastAt <= MAX_PAUSE_MS;
      }
      return;
    }
    const change = found?.change ?? NO_CHANGE;
    const pause = start.committedAt - (this.#bySession.get(session)?.lastAt ?? 0);
    if (pause > MAX_PAUSE_MS || change.kind === "DELETE" || change.kind === "UPDATE") {
      this.#end(session);
    }
    let load = this.#bySession.get(session);
    if (load === undefined) {
      if (found === undefined || change.isUndo || !FIRST_STATEMENT.test(statement)) return;
      load = this.#begin();
      this.#bySession.set(session, load);
    }
    load.run.add({ ...start, session, shape: "", change });
    load.lastAt = start.committedAt;
    load.createsTable ||= /^CREATE TABLE /i.test(statement);
  }

  end(): void {
    for (const session of this.#bySession.keys()) this.#end(session);
  }

  #begin(): Load {
    const onChange = (change: ArchivedChange): void =>
      this.#options.onChange(load.mayContinue ? { ...change, mayContinue: true } : change);
    const run = new Run({ ...this.#options, onChange });
    const load = { run, lastAt: 0, createsTable: false, mayContinue: false };
    return load;
  }

  #end(session: string): void {
    const load = this.#bySession.get(session);
    if (load?.createsTable) load.run.report();
    this.#bySession.delete(session);
  }
}
