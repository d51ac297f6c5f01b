// Pure: recognises managed services and other vendors' builds. A managed service does not allow
// SET PERSIST, so each has its own wording of a remedy.

import type { ServerFacts } from "./facts.ts";

export type Provider = "Aurora" | "RDS" | "Cloud SQL" | "Azure";

const SETTINGS_PLACES: Record<Provider, string> = {
  Aurora: "its DB cluster parameter group",
  RDS: "its parameter group",
  "Cloud SQL": "its database flags",
  Azure: "its server parameters",
};
/** The values of version_comment in Oracle's builds, and in distributions' builds of its source. */
const ORACLE_BUILD =
  /^(MySQL (Community|Enterprise) Server|Source distribution|\((Debian|Ubuntu)\)|conda-forge)/;

/** Undefined for a server that the user runs. */
export function providerOf(server: ServerFacts): Provider | undefined {
  const { accounts, rdsRetentionHours, variables } = server;
  const { basedir = "", version = "" } = variables;
  if ("aurora_version" in variables) return "Aurora";
  if (rdsRetentionHours !== undefined || basedir.startsWith("/rdsdbbin/")) return "RDS";
  if (version.includes("-google")) return "Cloud SQL";
  const isAzure = version.includes("-azure") ||
    accounts.some(({ user }) => user === "azure_superuser");
  return isAzure ? "Azure" : undefined;
}

/** Where the user changes the server's variables, as a phrase such as "with SET PERSIST". */
export function describeSettingsPlace(server: ServerFacts): string {
  const provider = providerOf(server);
  return provider === undefined ? "with SET PERSIST" : `in ${SETTINGS_PLACES[provider]}`;
}

/** The remedy that changes one variable of the server. */
export function describeSettingChange(
  server: ServerFacts,
  name: string,
  value: string | number,
): string {
  return providerOf(server) === undefined
    ? `Run: SET PERSIST ${name} = ${typeof value === "string" ? `'${value}'` : value};`
    : `Set ${name} to ${value} ${describeSettingsPlace(server)}.`;
}

/** False if one server may use file formats that the other cannot read. */
export function haveSameVendor(...servers: readonly ServerFacts[]): boolean {
  const vendors = servers.map(({ variables: { version_comment: comment = "" } }) =>
    ORACLE_BUILD.test(comment) ? "Oracle" : comment
  );
  return new Set(vendors).size === 1;
}
