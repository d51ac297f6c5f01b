// Pure: the obstacles in a source's time zones and scheduled events (see obstacles.ts).
//
// A schema change or an event reaches the standby with the name of its time zone. If that name
// means something else there, the standby stores other times without any error.

import type { CopyMethod } from "../api/backup/initial-copy.ts";
import { quoteAccount } from "../mysql/accounts/accounts.ts";
import { describeZoneDifference } from "../mysql/backup/time-zones.ts";
import { setCharsetStatement } from "../mysql/client-charset.ts";
import type { ServerFacts, SourceFacts } from "./facts.ts";
import { when } from "./messages.ts";

/** The zones of the server's new sessions and of its events. */
function zonesInUse({ events, variables }: ServerFacts): string[] {
  return [variables.time_zone ?? "SYSTEM", ...events.map(({ timeZone }) => timeZone)];
}

export function classifySystemZone({ source, target }: SourceFacts): string[] {
  // The rules are empty for a version that cannot be followed anyway.
  if (source.systemZone.length === 0 || !zonesInUse(source).includes("SYSTEM")) return [];
  const name = source.variables.system_time_zone;
  const difference = describeZoneDifference(source.systemZone, target.systemZone, name);
  return difference === undefined ? [] : [
    "The source uses its system's time zone, and this Cluster's differs, which would shift times " +
    `in schema changes and events. ${difference}`,
  ];
}

/** The copy gets the donor's time zone tables, except that a dump does not copy empty ones. */
export function classifyNamedZones(facts: SourceFacts, method: CopyMethod): string[] {
  const { donor, source, target } = facts;
  const isCopied = method === "Clone" || donor.zoneNames.length > 0;
  const known = new Set((isCopied ? donor : target).zoneNames.map((name) => name.toLowerCase()));
  return [...zonesInUse(source), ...zonesInUse(target)]
    .filter((zone) => !/^(SYSTEM$|[+-])/.test(zone) && !known.has(zone.toLowerCase()))
    .map((zone) =>
      `The copy's time zone tables would lack ${zone}, which the source or spec.mysqld uses. ` +
      (target.zoneNames.includes(zone) && donor.zoneNames.length === 0
        ? "Set initFrom.source.method to Dump, which keeps this Cluster's tables."
        : "Load that zone into the copied server with mysql_tzinfo_to_sql.")
    );
}

/** The zone in which the source computes generated columns by default. Undefined for UTC. */
export function defaultZoneOf({ systemZone, variables }: ServerFacts): string | undefined {
  const { time_zone: zone = "SYSTEM" } = variables;
  const isUtc = zone === "SYSTEM"
    ? systemZone.every(({ offset }) => offset === 0)
    : ["UTC", "+00:00"].includes(zone);
  return isUtc ? undefined : zone;
}

export function classifyDormantEvents({ events, variables }: ServerFacts): string[] {
  return events.flatMap(({ charset, collation, definer, isEnabled, name }) =>
    when(
      isEnabled && variables.event_scheduler !== "ON",
      `The event ${name} is enabled, but does not run, because the source's scheduler is off. ` +
        "It would start to run at the cut-over. Disable it, and enable it on the Cluster if you " +
        `want it there. Use a separate session that sends ${charset}. ` +
        // The statement would otherwise store the administrator's character set and account.
        `Run: ${setCharsetStatement({ charset, collation })}; ` +
        `ALTER DEFINER = ${quoteAccount(definer)} EVENT ${name} DISABLE;`,
    )
  );
}
