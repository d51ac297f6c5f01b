// Pure: what applications would find changed if they moved from the source to this Cluster.

import { isApplicationAccount } from "../../../api/cluster/source-scope.ts";
import type { AccountName } from "../../../mysql/accounts/accounts.ts";
import { parseSchemaObjectKey, type SchemaObjectChecksums } from "../../../mysql/schemas.ts";
import type { Inventory, InventoryAccount } from "../../../mysql/standby/inventory.ts";
import { compareSettings, describeSettingDifference } from "../../../mysql/standby/settings.ts";

const REMEDIES = {
  Data: "Repair that first",
  History: "Run kubectl mysql verify, which ends this doubt if it finds the data equal",
  Schemas: "Repeat the statement at the source so that it replicates, or reclone the standby",
  Accounts:
    "Accounts do not replicate. Declare them as Users. Or run DROP USER IF EXISTS here, and then " +
    "the output of the source's SHOW CREATE USER, with print_identified_with_as_hex on, and of " +
    "SHOW GRANTS",
  "Old passwords":
    "Move these accounts' clients to the current password, and run ALTER USER with " +
    "DISCARD OLD PASSWORD on both sides",
  Hosts: "The Cluster resolves no host names and has no local clients. Run RENAME USER here with " +
    "an address or '%', or lock these accounts here",
  Settings: "Set the source's values in spec.mysqld, with time_zone as default_time_zone. For a " +
    "variable that spec.mysqld cannot set, such as auto_increment_increment, change it at the " +
    "source, or let the applications set it in their sessions and approve the plan",
  "Time zone": "Replicated schema changes store shifted times. Set TZ in spec.server.env to the " +
    "source's zone, and then run kubectl mysql verify",
  Events: "Disable these events at the source, or give event_scheduler the source's value in " +
    "spec.mysqld",
  Writers:
    "Run SET PERSIST super_read_only = ON at the source. If a managed service forbids that, " +
    "stop every client of these accounts before you approve",
  Elections: "Stop every client of the source before you approve",
  Peer: "Run the same release of the operator at both sites and check the peer's conditions, or " +
    "compare them yourself before you approve",
  "Not compared": "Check the privileges of the account in spec.replica.source.credentialsSecret",
} as const;

export type Difference = { readonly topic: keyof typeof REMEDIES; readonly text: string };

/** The latest comparison of a standby with its source. */
export type Comparison = {
  readonly differences: readonly Difference[];
  /** The source's accounts that could write despite read_only. Empty under super_read_only. */
  readonly overriders: readonly string[];
  /** True if it covers everything, and began after the source's last write. */
  readonly isFinal: boolean;
};

export type InventoryScope = {
  readonly clusterUid: string;
  /** The user as which the standby logs in at the source. */
  readonly replicationUser: string;
  readonly isPeer: boolean;
};

const MAX_NAMED_PER_TOPIC = 20;

export const formatAccount = ({ host, user }: AccountName): string => `${user}@${host}`;

/** A database that one side lacks stands for all its objects. */
export function describeObjectDifferences(
  keys: readonly string[],
  source: SchemaObjectChecksums,
  cluster: SchemaObjectChecksums,
): Difference[] {
  const objects = keys.map((key) => ({
    ...parseSchemaObjectKey(key),
    how: !cluster.has(key) ? "is missing here" : !source.has(key) ? "exists only here" : "differs",
  }));
  const oneSided = new Set(
    objects.filter(({ how, kind }) => kind === "database" && how !== "differs")
      .map(({ schema }) => schema),
  );
  return objects.filter(({ kind, schema }) => kind === "database" || !oneSided.has(schema))
    .map(({ how, kind, name, schema }) => ({
      topic: "Schemas",
      text: `${kind} ${kind === "database" ? schema : `${schema}.${name}`} ${how}`,
    }));
}

export function compareInventories(
  source: Inventory,
  cluster: Inventory,
  scope: InventoryScope,
): Difference[] {
  const settings = compareSettings(source.settings, cluster.settings)
    .map((one): Difference => ({
      topic: one.name === "system_time_zone" ? "Time zone" : "Settings",
      text: describeSettingDifference(one),
    }));
  return [
    ...compareAccounts(source, cluster, scope),
    ...settings,
    ...compareSchedulers(source, cluster, scope),
  ];
}

function compareSchedulers(
  source: Inventory,
  cluster: Inventory,
  { isPeer }: InventoryScope,
): Difference[] {
  if (source.runsEvents === cluster.runsEvents) return [];
  const where = source.runsEvents ? "at the source, but not here" : "here, but not at the source";
  return (isPeer ? ["scheduled events"] : source.enabledEvents)
    .map((name) => ({ topic: "Events", text: `${name} would run ${where}` }));
}

const isLocalOnly = ({ host }: AccountName): boolean => /^(localhost|127\.0\.0\.1|::1)$/.test(host);
/** With skip_name_resolve, only an address or a pattern of addresses can match a remote client. */
export const admitsRemoteClients = (account: AccountName): boolean =>
  /^[\d.%_/]*$|:/.test(account.host) && !isLocalOnly(account);

function compareAccounts(
  source: Inventory,
  cluster: Inventory,
  { clusterUid, isPeer, replicationUser }: InventoryScope,
): Difference[] {
  const [there, here] = [source, cluster].map(({ accounts }) =>
    new Map(
      accounts.filter((one) => isApplicationAccount(one) && one.user !== replicationUser)
        .map((one) => [formatAccount(one), one]),
    )
  ) as [Map<string, InventoryAccount>, Map<string, InventoryAccount>];
  const isDeclared = ({ declaredIn }: InventoryAccount): boolean =>
    declaredIn === "" || declaredIn === clusterUid;
  const reachable = new Set([...here.values()].filter(admitsRemoteClients).map(({ user }) => user));
  const renamed = new Set<string>();
  const found: Difference[] = [];
  for (const [name, original] of there) {
    const copy = here.get(name);
    const isLockedOut = !isPeer && !original.isLocked && !admitsRemoteClients(original);
    if (copy === undefined) {
      if (isLockedOut && reachable.has(original.user)) renamed.add(original.user);
      else found.push({ topic: "Accounts", text: `${name} is missing here` });
      continue;
    }
    if (isLockedOut && copy.isLocked) continue;
    if (isLockedOut && !(isLocalOnly(copy) && reachable.has(copy.user))) {
      found.push({ topic: "Hosts", text: `${name} cannot log in here` });
    }
    const how = describeAccountChange(original, copy, isDeclared(copy));
    if (how !== undefined) found.push({ topic: "Accounts", text: `${name} ${how}` });
    if (!isDeclared(copy) && original.oldPassword !== copy.oldPassword) {
      const where = original.oldPassword === undefined ? "here" : "at the source";
      found.push({ topic: "Old passwords", text: `${name} has one that works only ${where}` });
    }
  }
  const extra = [...here].filter(([name, copy]) =>
    !there.has(name) && !isDeclared(copy) && !renamed.has(copy.user)
  );
  return [
    ...found,
    ...extra.map(([name]): Difference => ({ topic: "Accounts", text: `${name} exists only here` })),
  ];
}

/** A User decides its account. Two sites' Users should agree, but their hashes never do. */
function describeAccountChange(
  original: InventoryAccount,
  copy: InventoryAccount,
  isDeclared: boolean,
): string | undefined {
  if (isDeclared && original.declaredIn === undefined) return undefined;
  if (original.isLocked !== copy.isLocked) {
    return copy.isLocked ? "is locked only here" : "is locked only at the source";
  }
  if (original.rights.join("\n") !== copy.rights.join("\n")) return "has other privileges or roles";
  return isDeclared || original.login === copy.login
    ? undefined
    : "has another password, plugin or limit";
}

/** One sentence for each topic, each followed by its remedy. */
export function describeDifferences(differences: readonly Difference[]): string[] {
  return [...Map.groupBy(differences, ({ topic }) => topic)].map(([topic, list]) => {
    const named = list.slice(0, MAX_NAMED_PER_TOPIC).map(({ text }) => text);
    const more = list.length - named.length;
    return `${topic}: ${named.join("; ")}${more > 0 ? `; and ${more} more` : ""}. ${
      REMEDIES[topic]
    }`;
  });
}
