// Pure: the account policy of a User, and which accounts a User owns.

import type {
  ApplicationProblem,
  WantedApplications,
  WantedUser,
} from "../../../api/agent/applications.ts";
import {
  ACCESS_LEVELS,
  CHANGE_CAPTURE_PRIVILEGES,
  MONITOR_PRIVILEGES,
  TABLE_PRIVILEGES,
  XA_RECOVER_PRIVILEGE,
} from "../../../api/application/privileges.ts";
import type { UserGrant } from "../../../api/application/user.ts";
import { shortHash } from "../../../base/hash.ts";
import { sameJson } from "../../../base/json.ts";
import { quoteSql } from "../../../mysql/accounts/accounts.ts";
import { ownershipMarkOf } from "../../../mysql/accounts/ownership.ts";
import { SHA2_PLUGIN } from "../../../mysql/accounts/password-hash.ts";
import {
  type AccountPolicy,
  type LoginChange,
  planAccount,
  planDrop,
  type PlannedStatement,
  type Privilege,
} from "../../../mysql/accounts/plan-account.ts";
import {
  ACCOUNT_ATTRIBUTE,
  type AccountRecord,
  type FoundAccount,
  type FoundAccounts,
} from "../../../mysql/accounts/read-accounts.ts";
import { quoteIdentifier } from "../../../mysql/quote.ts";
import { type GrantRules, spellDatabase } from "./database-patterns.ts";
import { KEY_PROCEDURE_PRIVILEGE } from "./key-procedure.ts";
import { storedName } from "./plan-database.ts";

/** A routine on which its definer has privileges. MySQL grants those when it is created. */
export type OwnRoutine = {
  readonly user: string;
  readonly database: string;
  readonly scope: string;
};

export type AccountPlanInput = {
  readonly clusterUid: string;
  readonly wanted: WantedUser;
  readonly found: FoundAccount | undefined;
  readonly rules: GrantRules;
  /** The hash of the Secret's password. It is given if `needsPassword` and the Secret is usable. */
  readonly hash?: string | undefined;
  readonly newline?: boolean | undefined;
  readonly ownRoutines?: readonly OwnRoutine[];
  /** A standby lacks the procedure until its source creates it. */
  readonly hasKeyProcedure?: boolean;
  /** True if stored objects run as this account, so that they would fail without it. */
  readonly isDefiner?: boolean;
};

const accountOf = (name: string): string => `${quoteIdentifier(name)}@\`%\``;
const secretVersionOf = ({ secret }: WantedUser): string | undefined =>
  secret && `${secret.uid}/${secret.resourceVersion}`;

/** MySQL merges the attribute into the existing one, so fields that are left out keep their value. */
const attributeClause = (record: Partial<AccountRecord>): string =>
  `ATTRIBUTE ${quoteSql(JSON.stringify({ [ACCOUNT_ATTRIBUTE]: record }))}`;

export const renderRecordUpdate = (name: string, record: Partial<AccountRecord>): string =>
  `ALTER USER ${accountOf(name)} ${attributeClause(record)}`;

/**
 * Gives each marked account whose record was removed or altered a record that matches no password.
 * Its init script counts as done, because it must not run twice.
 */
export function withRepairedRecords(
  { accounts }: FoundAccounts,
  { clusterUid, users }: Pick<WantedApplications, "clusterUid" | "users">,
): FoundAccounts["accounts"] {
  const mark = ownershipMarkOf(clusterUid);
  // Any other User must take the account over, because it may be a successor with the same name.
  const owners = new Map(users.filter(({ drop }) => drop).map(({ name, uid }) => [name, uid]));
  return new Map([...accounts].map(([name, found]) => {
    const isIntact = found.record?.cluster === clusterUid &&
      (found.isLocked || hasPasswordSetByAgent(found));
    if (found.lockDays !== mark || isIntact) return [name, found];
    const init = found.record === undefined ? "done" : found.record.init;
    const record = {
      owner: owners.get(name) ?? found.record?.owner ?? "",
      cluster: clusterUid,
      ...init && { init },
    };
    return [name, { ...found, record }];
  }));
}

/** True if the account was created with SQL, and its User does not ask to adopt it. */
export function isForeignAccount(wanted: WantedUser, found: FoundAccount | undefined): boolean {
  return found !== undefined && found.record === undefined && !wanted.adopt;
}

/** False for an account that was created with SQL, or came with another Cluster's data. */
const isManagedBy = (clusterUid: string, { record }: FoundAccount): boolean =>
  record !== undefined && (record.cluster ?? clusterUid) === clusterUid;

const hasPasswordSetByAgent = ({ hash, plugin, record }: FoundAccount): boolean =>
  plugin === SHA2_PLUGIN && record?.fingerprint === shortHash(hash);

/** True if the agent must read the Secret, because the account may have another password. */
export function needsPassword(wanted: WantedUser, found: FoundAccount | undefined): boolean {
  if (wanted.secret === undefined || wanted.drop || isForeignAccount(wanted, found)) return false;
  return found === undefined || found.isExpired || !hasPasswordSetByAgent(found) ||
    found.record?.owner !== wanted.uid || found.record.secret !== secretVersionOf(wanted);
}

export function planUser(input: AccountPlanInput): PlannedStatement[] {
  const { found, hash, rules, wanted } = input;
  const isOwn = found?.record?.owner === wanted.uid;
  const policy: AccountPolicy = {
    user: wanted.name,
    host: "%",
    options: settingClauses(wanted, recordOf(input)).join(" "),
    privileges: [
      ...wanted.grants.flatMap((grant) => privilegesOf(grant, rules)),
      ...wanted.changeCapture ? CHANGE_CAPTURE_PRIVILEGES : [],
      ...wanted.monitor ? MONITOR_PRIVILEGES : [],
      ...wanted.xaRecover ? [XA_RECOVER_PRIVILEGE] : [],
      ...wanted.schemaMigrations && input.hasKeyProcedure ? [KEY_PROCEDURE_PRIVILEGE] : [],
      ...automaticPrivilegesOf(input),
    ],
    grantOption: false,
    isExact: true,
  };
  if (wanted.drop && input.isDefiner) {
    return isOwn && !found.isLocked ? [lockStep(wanted.name)] : [];
  }
  if (wanted.drop) return isOwn ? planDrop(policy) : [];
  // An account is neither created nor taken over until its password is known.
  if (isForeignAccount(wanted, found) || !isOwn && hash === undefined) return [];
  if (found === undefined) return planAccount(policy, found, { hash });
  const login = decideLogin(input, found);
  // The secondary password of a previous owner must not become usable again.
  const isTakenOver = !isOwn && login?.hash !== undefined && found.overlapSeconds !== undefined;
  return [
    ...isTakenOver ? [discardStep(wanted)] : [],
    ...planAccount(policy, found, login),
    ...planOverlapEnd(input, found),
  ];
}

function recordOf(
  { clusterUid, found, hash, newline = false, wanted }: AccountPlanInput,
): AccountRecord {
  const password = hash !== undefined &&
    {
      secret: secretVersionOf(wanted),
      fingerprint: shortHash(hash),
      ...((newline || found?.record?.newline) && { newline }),
    };
  return { ...found?.record, owner: wanted.uid, cluster: clusterUid, ...password };
}

function settingClauses(wanted: WantedUser, record: AccountRecord): string[] {
  return [
    `REQUIRE ${wanted.requireTls ? "SSL" : "NONE"}`,
    `WITH MAX_USER_CONNECTIONS ${wanted.maxConnections}`,
    `MAX_QUERIES_PER_HOUR ${wanted.maxQueriesPerHour}`,
    "MAX_UPDATES_PER_HOUR 0 MAX_CONNECTIONS_PER_HOUR 0",
    "PASSWORD EXPIRE NEVER FAILED_LOGIN_ATTEMPTS 0",
    `PASSWORD_LOCK_TIME ${ownershipMarkOf(record.cluster ?? "")} ACCOUNT UNLOCK`,
    attributeClause(record),
  ];
}

/**
 * True for a rotation or an adoption. A password gets no overlap if it was set by hand, has
 * expired, or belongs to a locked account, as after a restore.
 */
function keepsOldPassword(
  { clusterUid, wanted: { adopt, passwordOverlapMinutes, uid } }: AccountPlanInput,
  found: FoundAccount,
): boolean {
  if (passwordOverlapMinutes === 0 || found.plugin !== SHA2_PLUGIN || !found.hash) return false;
  if (found.isExpired || found.isLocked) return false;
  if (found.record?.owner === uid) return hasPasswordSetByAgent(found);
  return adopt && !isManagedBy(clusterUid, found);
}

function decideLogin(input: AccountPlanInput, found: FoundAccount): LoginChange | undefined {
  const { hash, wanted } = input;
  const record = recordOf(input);
  // An expired password stays expired until it is set again.
  const isCurrent = hash === found.hash && found.plugin === SHA2_PLUGIN && !found.isExpired;
  if (hash !== undefined && !isCurrent) {
    return { hash, keepsOldPassword: keepsOldPassword(input, found) };
  }
  // A restored account stays locked while it may have an earlier password than the Secret.
  const mayBeOutdated = hash === undefined && (!wanted.secret || needsPassword(wanted, found));
  if (found.isLocked && mayBeOutdated) return undefined;
  const isAsWanted = !found.isLocked && !found.hasOtherLimits && sameJson(record, found.record) &&
    found.lockDays === ownershipMarkOf(input.clusterUid) &&
    found.sslType === (wanted.requireTls ? "ANY" : "") &&
    found.maxConnections === wanted.maxConnections &&
    found.maxQueriesPerHour === wanted.maxQueriesPerHour;
  return isAsWanted ? undefined : {};
}

export const OVERLAP_END = "discard the previous password";

const discardStep = ({ name }: WantedUser): PlannedStatement => ({
  sql: `ALTER USER ${accountOf(name)} DISCARD OLD PASSWORD`,
  what: OVERLAP_END,
});

function planOverlapEnd(
  { hash, wanted }: AccountPlanInput,
  found: FoundAccount,
): PlannedStatement[] {
  const isOver = (found.overlapSeconds ?? -1) >= wanted.passwordOverlapMinutes * 60;
  // If the password changes now, a new overlap may begin.
  return isOver && (hash ?? found.hash) === found.hash ? [discardStep(wanted)] : [];
}

/** The privileges of one grant, as pairs of a scope and a privilege. */
function privilegesOf(grant: UserGrant, rules: GrantRules): Privilege[] {
  const { access, privileges = [], table } = grant;
  const database = storedName(grant.database, rules);
  const scopes = table === undefined
    ? spellDatabase(database, rules).map((one) => `${quoteIdentifier(one)}.*`)
    : [quoteIdentifier(database, storedName(table, rules))];
  const fitsScope = (name: string): boolean =>
    table === undefined || TABLE_PRIVILEGES.some((one) => one === name);
  const names: readonly string[] = access === undefined ? privileges : ACCESS_LEVELS[access];
  return [
    ...names.filter(fitsScope).flatMap((name) => scopes.map((scope): Privilege => [scope, name])),
    ...access === "ChangeCapture" ? CHANGE_CAPTURE_PRIVILEGES : [],
  ];
}

/** An account keeps what MySQL has granted on its own routines, while it may create them. */
function automaticPrivilegesOf(
  { found, ownRoutines = [], rules, wanted }: AccountPlanInput,
): Privilege[] {
  const databases = wanted.grants.filter(({ privileges }) => privileges?.includes("CREATE ROUTINE"))
    .map(({ database }) => storedName(database, rules));
  return ownRoutines.filter(({ database, user }) =>
    user === wanted.name && databases.includes(database)
  )
    .flatMap(({ scope }): Privilege[] => [[scope, "EXECUTE"], [scope, "ALTER ROUTINE"]])
    .filter(([scope, name]) => found?.privileges.has(`${name} ON ${scope}`));
}

/** Locks the accounts whose User has been deleted. */
export function planLocks(
  { clusterUid, users }: WantedApplications,
  { accounts }: FoundAccounts,
): PlannedStatement[] {
  const owners = new Map(users.map(({ name, uid }) => [name, uid]));
  return [...accounts]
    .filter(([name, found]) =>
      isManagedBy(clusterUid, found) && !found.isLocked && owners.get(name) !== found.record?.owner
    )
    .map(([name]) => lockStep(name));
}

const lockStep = (name: string): PlannedStatement => ({
  sql: `ALTER USER ${accountOf(name)} ACCOUNT LOCK`,
  what: `lock the account ${accountOf(name)}`,
  isOptional: true,
});

/** The conflict with an account that was created with SQL, if there is one. */
export function classifyAccountConflict(
  wanted: WantedUser,
  { accounts, otherHosts }: FoundAccounts,
): ApplicationProblem | undefined {
  if (wanted.drop) return undefined;
  const host = otherHosts.get(wanted.name);
  const message = isForeignAccount(wanted, accounts.get(wanted.name))
    ? "The account already exists. Set spec.adopt to replace its password and privileges"
    : host && `An account with this name exists for the host ${host}, and takes precedence ` +
        "for clients from there. Drop or rename that account";
  return message ? { reason: "NameConflict", message } : undefined;
}
