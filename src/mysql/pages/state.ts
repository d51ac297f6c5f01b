// Shows what is known about a server's pages to everyone who can query it.
//
// The state is the value of a variable that only MySQL Enterprise Backup uses, and only when asked
// for its label. mysqld.sh also sets the variable at the start of a damaged server, so
// peers see the damage even if that server's agent hangs.

import type { Session } from "../session.ts";

/**
 *   checked    nothing is known against the pages
 *   pending    a clone has not been checked yet, or the agent has not seen this mysqld yet
 *   requested  a copy of this server had a bad page, or mysqld has aborted
 *   damaged    the volume has the damage mark
 */
export type PageState = "checked" | "pending" | "requested" | "damaged";

const VARIABLE = "innodb_redo_log_archive_dirs";
const STATES: readonly PageState[] = ["checked", "pending", "requested", "damaged"];
const valueOf = (state: PageState): string => `pages:${state}`;

export const PAGE_STATE_SQL = `@@global.${VARIABLE}`;
export const DAMAGED_START_OPTION = `--${VARIABLE}=${valueOf("damaged")}`;
export const ABORTED_START_OPTION = `--${VARIABLE}=${valueOf("requested")}`;
/** Describes damage whose place is not known. */
export const UNLOCATED_DAMAGE = "a page is corrupt";

export function parsePageState(value: unknown): PageState {
  return STATES.find((state) => valueOf(state) === value) ?? "pending";
}

/** @throws SqlError */
export async function readPageState(session: Session): Promise<PageState> {
  const [row] = await session.query(`SELECT ${PAGE_STATE_SQL} pages`);
  return parsePageState(row?.pages);
}

/** Sets the state, unless it is `kept` now. @throws SqlError */
export async function setPageState(
  session: Session,
  state: PageState,
  kept: PageState = state,
): Promise<void> {
  const values = [kept, kept, state].map(valueOf);
  await session.query(`SET GLOBAL ${VARIABLE} = IF(${PAGE_STATE_SQL} <=> ?, ?, ?)`, values);
}

/** Asks the server's agent to check the pages. @throws SqlError */
export function requestPageCheck(session: Session): Promise<void> {
  return setPageState(session, "requested", "damaged");
}
