// Pure: what does not prevent a copy, but matters at the cut-over. The check reports it early, and
// each has a remedy that leaves the source as it is.

import {
  isApplicationAccount,
  isBuiltInAccount,
  isOperatorAccount,
} from "../api/cluster/source-scope.ts";
import { quoteAccount } from "../mysql/accounts/accounts.ts";
import { REQUIRE_TLS_VARIABLE } from "../mysql/clients/clear-text.ts";
import { isForbiddenVariable } from "../mysql/config/enforced-settings.ts";
import {
  FOREIGN_KEY_BUG,
  NATIVE_FOREIGN_KEYS,
  NATIVE_FOREIGN_KEYS_PRICE,
} from "../mysql/config/foreign-keys.ts";
import { formatTruncatedNameList } from "../mysql/shell/reboot-check.ts";
import { compareSettings, describeSettingDifference } from "../mysql/standby/settings.ts";
import type { ServerFacts, SourceFacts } from "./facts.ts";
import { interleave, when } from "./messages.ts";
import { decideSourceCopy, REQUIRED_SETTINGS } from "./obstacles.ts";

/** An IPv4 or IPv6 address, possibly with wildcards or a netmask. The empty host matches all. */
const ADDRESS_PATTERN = /^([\d.%_/]*|[\da-f.%_/]*:[\da-f.:%_/]*)$/i;
/** mysqld has no option for these variables, and would not start with them in spec.mysqld. */
const WITHOUT_OPTION =
  /^(default_collation_for_utf8mb4|(foreign_key|unique)_checks|sql_(safe_updates|auto_is_null|select_limit))$/;

/** The warnings for `initFrom.source`. */
export function classifyWarnings(facts: SourceFacts): string[] {
  const { replica, source } = facts;
  return interleave([
    when(
      replica.source.verifyIdentity && decideSourceCopy(facts).method === "Clone",
      "A clone checks the source's CA, but not its host name, although verifyIdentity is set. If " +
        "that CA also signs servers that you do not trust, set initFrom.source.method to Dump. " +
        "After a clone, change the account's password and run kubectl mysql verify.",
    ),
    when(
      !replica.peer && Boolean(source.variables.group_replication_group_name),
      "The source belongs to a replication group, whose next election makes it writable again. " +
        "Stop all of its clients before the cut-over, and start them only with the new address.",
    ),
    describeForeignKeys(source),
    describeSettings(facts),
    describeOmittedAccounts(source),
    describeNamedHosts(source),
    describeOverriders(source),
    describePrivilegedPrograms(source),
    source.events.flatMap(({ executeAt, isEnabled, name, timeZone }) =>
      when(
        isEnabled && executeAt !== undefined,
        `The one-time event ${name} is due at ${executeAt} (time zone ${timeZone}). ` +
          "Do not cut over around that time, when neither server may be able to run it.",
      )
    ),
  ]);
}

function describeForeignKeys({ hasForeignKeys, variables }: ServerFacts): string[] {
  return when(
    hasForeignKeys && variables[NATIVE_FOREIGN_KEYS] === "OFF",
    `The source has foreign keys, and ${FOREIGN_KEY_BUG}. The standby then differs or stops, ` +
      "whatever its own setting. Avoid these statements, or restart the source with " +
      `${NATIVE_FOREIGN_KEYS}=ON, and run kubectl mysql verify before the cut-over. ` +
      `With ON, which is a new Cluster's default, ${NATIVE_FOREIGN_KEYS_PRICE}.`,
  );
}

function describeSettings({ source, target }: SourceFacts): string[] {
  return compareSettings(source.settings, target.settings)
    // These differences are obstacles.
    .filter(({ name }) => !(name in REQUIRED_SETTINGS) && name !== "system_time_zone")
    .map((difference) =>
      `The setting ${describeSettingDifference(difference)}, which will hold the cut-over. ` +
      describeSettingRemedy(difference.name, source)
    );
}

function describeSettingRemedy(name: string, { variables }: ServerFacts): string {
  if (WITHOUT_OPTION.test(name) || isForbiddenVariable(name)) {
    return "If the applications depend on it, let them set it in their sessions.";
  }
  if (name === REQUIRE_TLS_VARIABLE) return "Turn TLS on in those clients.";
  if (name === "init_connect") return "Set the source's value in spec.mysqld.";
  const option = name === "time_zone" ? "default_time_zone" : name;
  return `Set ${option}: ${JSON.stringify(variables[name])} in spec.mysqld.`;
}

function describeOmittedAccounts({ accounts }: ServerFacts): string[] {
  const omitted = accounts.filter((account) =>
    !isApplicationAccount(account) && !isBuiltInAccount(account) && !isOperatorAccount(account)
  );
  return when(
    omitted.length > 0,
    `These administrative accounts are not copied: ${omitted.map(quoteAccount).join(", ")}. ` +
      "If an application uses one, declare a User for it.",
  );
}

function describeNamedHosts({ accounts, definers }: ServerFacts): string[] {
  const existing = new Set(accounts.map(quoteAccount));
  const defining = new Set(definers.map(quoteAccount));
  return accounts.filter(isApplicationAccount)
    // An account at localhost does not work over the network at the source either.
    .filter(({ host, isLocked }) =>
      !isLocked && host !== "localhost" && !ADDRESS_PATTERN.test(host)
    )
    .map((account) => {
      const [name, anywhere] = [account, { ...account, host: "%" }].map(quoteAccount);
      const problem = `${name} cannot log in to the Cluster, which does not resolve host names.`;
      if (existing.has(anywhere ?? "")) return `${problem} Its clients will match ${anywhere}.`;
      if (defining.has(name ?? "")) {
        return `${problem} Renaming it would break the objects that it defines, so declare a User.`;
      }
      return `${problem} Give it an address range or any host. On the Cluster, run: ` +
        `RENAME USER ${name} TO ${anywhere};`;
    });
}

function describeOverriders({ accounts, overriders }: ServerFacts): string[] {
  const locked = new Set(accounts.filter(({ isLocked }) => isLocked).map(quoteAccount));
  const names = overriders.filter(isApplicationAccount).map(quoteAccount)
    .filter((name) => !locked.has(name));
  return when(
    names.length > 0,
    "These accounts have SUPER or CONNECTION_ADMIN, possibly through a role, and so can write on " +
      `the standby, which then diverges: ${formatTruncatedNameList(names)}. On the Cluster, ` +
      "revoke that privilege, or declare them as Users with adopt: true.",
  );
}

function describePrivilegedPrograms({ overriders, programs }: ServerFacts): string[] {
  const privileged = new Set(overriders.map(quoteAccount));
  const names = programs
    .filter((program) => isBuiltInAccount(program) || privileged.has(quoteAccount(program)))
    .map(({ object }) => object);
  return when(
    names.length > 0,
    "These routines and triggers run as an administrator, and so can write on the standby, which " +
      `then diverges: ${
        formatTruncatedNameList(names)
      }. Do not call them there before the cut-over.`,
  );
}
