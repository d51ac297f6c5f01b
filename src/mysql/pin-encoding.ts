// Stops mysql2 from following SET NAMES by itself. Session tracking can still change its encoding.
//
// If a statement's text contains SET NAMES, mysql2 asks the server for the new character set, and
// encodes later statements in it. That would corrupt binary text, and the extra query would clear
// the statement's warnings. No option turns this off, so an undocumented flag is pinned. Run
// contract/mysql-session and contract/event-status after an update.

export function pinEncoding(connection: object): void {
  Object.defineProperty(connection, "_clientCharsetUnknown", { get: () => false, set: () => {} });
}
