// Pure: finds grants that MySQL accepts, but that do not give what they seem to give.

import type {
  ApplicationNote,
  ApplicationProblem,
  WantedUser,
} from "../../../api/agent/applications.ts";
import { storedName } from "./plan-database.ts";
import type { ApplicationServer } from "./read-server.ts";

type Server = Pick<ApplicationServer, "allowsTriggers" | "databases" | "rules">;

function listMissingDatabases({ grants }: WantedUser, { databases, rules }: Server): string[] {
  return [...new Set(grants.map(({ database }) => database))].filter((name) =>
    !databases.has(storedName(name, rules))
  );
}

/** A database can really have such a name, so only the server can tell a wildcard from a name. */
export function classifyWildcard(user: WantedUser, server: Server): ApplicationProblem | undefined {
  const name = listMissingDatabases(user, server).find((one) => /[*%]/.test(one)) ??
    user.grants.find(({ table }) => table === "*" || table === "%")?.table;
  if (name === undefined || user.drop) return undefined;
  const message = `"${name}" matches nothing, because grants have no wildcards. ` +
    "Write one grant for each database, and omit table to cover all of its tables";
  return { reason: "InvalidSpec", message };
}

export function reviewGrants(user: WantedUser, server: Server): ApplicationNote[] {
  const notes: ApplicationNote[] = [];
  const missing = listMissingDatabases(user, server);
  if (missing.length > 0) {
    const message = `Correct the grant or create a Database, because MySQL has no database ${
      missing.join(", ")
    }`;
    notes.push({ reason: "Warning", message });
  }
  const asksForTriggers = user.schemaMigrations ||
    user.grants.some(({ privileges }) => privileges?.includes("TRIGGER"));
  if (
    !server.allowsTriggers &&
    (asksForTriggers || user.grants.some(({ access }) => access === "Owner"))
  ) {
    const message = "To create triggers and functions, set " +
      `log_bin_trust_function_creators: "ON" in the Cluster's spec.mysqld`;
    notes.push({ reason: asksForTriggers ? "Warning" : "Hint", message });
  }
  return notes;
}
