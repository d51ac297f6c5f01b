// Pure: finds the dump files that were loaded. A user reverts a load as a whole, but the list of
// changes spreads it over many lines, and omits its CREATE statements.

import type {
  ChangeTransaction,
  LoggedChange,
  TransactionOrigin,
} from "../../mysql/archive/changes.ts";
import type { GtidEvent } from "../../mysql/archive/events.ts";
import { MAX_PAUSE_MS, Run, type RunOptions } from "./change-runs.ts";

const NO_CHANGE: LoggedChange = { kind: "DDL", tables: [], bytes: 0, rows: 0, counts: [] };
const FIRST_STATEMENT = /^(\/\*!\d+ )?DROP (TABLE|DATABASE) IF EXISTS /i;

type Load = { readonly run: Run; lastAt: number; createsTable: boolean };

/** A load is one session's DROP ... IF EXISTS, with the DDL and inserts that follow without a pause. */
export class LoadFinder {
  readonly #options: RunOptions;
  readonly #bySession = new Map<string, Load>();

  constructor(options: RunOptions) {
    this.#options = options;
  }

  add(start: GtidEvent, found: ChangeTransaction | undefined, origin: TransactionOrigin): void {
    const { session, statement } = origin;
    if (session === undefined) return;
    const change = found?.change ?? NO_CHANGE;
    const pause = start.committedAt - (this.#bySession.get(session)?.lastAt ?? 0);
    if (pause > MAX_PAUSE_MS || change.kind === "DELETE" || change.kind === "UPDATE") {
      this.#end(session);
    }
    let load = this.#bySession.get(session);
    if (load === undefined) {
      if (found === undefined || change.isUndo || !FIRST_STATEMENT.test(statement)) return;
      load = { run: new Run(this.#options), lastAt: 0, createsTable: false };
      this.#bySession.set(session, load);
    }
    load.run.add({ ...start, session, shape: "", change });
    load.lastAt = start.committedAt;
    load.createsTable ||= /^CREATE TABLE /i.test(statement);
  }

  end(): void {
    for (const session of this.#bySession.keys()) this.#end(session);
  }

  #end(session: string): void {
    const load = this.#bySession.get(session);
    if (load?.createsTable) load.run.report();
    this.#bySession.delete(session);
  }
}
