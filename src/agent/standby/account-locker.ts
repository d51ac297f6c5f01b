// Ends a copied account's access to a standby when the source withdraws it, because changes to
// accounts do not replicate. The primary's agent locks the account, which extra-transactions.ts
// counts as an internal transaction. Every member's agent then closes its connections.

import type { WantedApplications } from "../../api/agent/applications.ts";
import type { ReplicaSpec } from "../../api/cluster/replica-fields.ts";
import { parseJson, sameJson } from "../../base/json.ts";
import { spellAccount } from "../../mysql/accounts/plan-account.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { closeClients } from "../../mysql/clients/connections.ts";
import { readClusterTag, writeClusterTag } from "../../mysql/replication/cluster-tags.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import { isMysqlAccessError, type Session } from "../../mysql/session.ts";
import { type InventoryAccount, readInventoryAccounts } from "../../mysql/standby/inventory.ts";
import type { ContextFields } from "../context.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import {
  siteRoleOf,
  type SiteRoleOption,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../tasks/task.ts";
import { type LockRecord, lockRecordSchema, planAccountLocks } from "./decide/account-locks.ts";
import { admitsRemoteClients, formatAccount } from "./decide/differences.ts";
import type { SourceObserverOptions } from "./source-observer.ts";

type Options =
  & Omit<SourceObserverOptions, "runDirectory">
  & SiteRoleOption
  & ContextFields<"clusterUid" | "log">
  & {
    readonly local: Pick<LocalServerObserver, "withSession">;
    readonly references: { readWanted(clusterUid: string): Promise<WantedApplications> };
  };

const RECORD_TAG = "operator_copied_accounts";
const TIMEOUTS = { connectTimeoutMs: 4_000, queryTimeoutMs: 30_000 };

const readRecord = async (session: Session): Promise<LockRecord> =>
  lockRecordSchema.parse(parseJson(await readClusterTag(session, RECORD_TAG) ?? ""));

export class CopiedAccountLocker implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "copied-accounts",
    runsOn: "online",
    whilePaused: "skip",
    writes: ["the locks and connections of a standby's copied accounts"],
    intervalMs: 5_000,
    activity: "locking the accounts that the source has locked or dropped",
    effect: "Those accounts can still log in here",
    remedy: { when: isMysqlAccessError, text: "Run ALTER USER ... ACCOUNT LOCK for them here" },
    testedBy: "integration/agent-replica-accounts.test.ts",
  };
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  /** A requested cut-over ends the task, because a change would replace its plan. */
  isNeeded({ isSteady, spec }: TaskView): boolean {
    return isSteady && spec?.replica?.enabled === true && siteRoleOf(this.#options) === "standby";
  }

  run(view: TaskView): Promise<void> {
    return this.#options.local.withSession(async (session) => {
      if (view.actsForGroup) await this.#followSource(session, view);
      await this.#closeConnections(session);
    });
  }

  async #followSource(session: Session, { cluster, spec }: TaskView): Promise<void> {
    const { clusterUid, log, references } = this.#options;
    if (cluster === undefined || spec?.replica === undefined) return;
    const executed = new GtidSet(await readExecutedGtids(session));
    // The conditions of the standby report a source that does not answer, or denies the read.
    const source = await this.#readSource(spec.replica, executed).catch(() => undefined);
    if (source === undefined) return;
    const wanted = cluster.applicationsRevision === undefined
      ? undefined
      : await references.readWanted(clusterUid);
    const declared = wanted?.users.map(({ name }) => name) ?? [];
    const [record, local] = [await readRecord(session), await readInventoryAccounts(session)];
    const plan = planAccountLocks({ clusterUid, declared, local, record, source });
    if (!sameJson(plan.record, record)) await writeClusterTag(session, RECORD_TAG, plan.record);
    for (const change of ["lock", "unlock"] as const) {
      for (const account of plan[change]) {
        await session.query(`ALTER USER ${spellAccount(account)} ACCOUNT ${change}`);
        log.info("an account follows the source", { account: formatAccount(account), change });
      }
    }
  }

  /** Undefined for a server that shares no transaction with the standby, such as an empty one. */
  async #readSource(spec: ReplicaSpec, executed: GtidSet): Promise<InventoryAccount[] | undefined> {
    const { clock, credentials, openSource } = this.#options;
    const server = { host: spec.source.host, port: spec.source.port };
    using session = await openSource({
      server,
      login: await credentials.login(spec),
      clock,
      ...TIMEOUTS,
    });
    const atSource = new GtidSet(await readExecutedGtids(session));
    const isRelated = executed.minus(atSource).size < executed.size;
    return isRelated ? await readInventoryAccounts(session) : undefined;
  }

  async #closeConnections(session: Session): Promise<void> {
    const { locked } = await readRecord(session);
    if (locked.length === 0) return;
    const accounts = (await readInventoryAccounts(session)).filter(admitsRemoteClients);
    // A connection does not show which of two accounts with the same name it uses.
    const isWithdrawn = (name: string): boolean => {
      const own = accounts.filter(({ user }) => user === name);
      return own.every(({ isLocked }) => isLocked) &&
        own.some((one) => locked.includes(formatAccount(one)));
    };
    await closeClients(session, ({ isRemote, user }) => isRemote && isWithdrawn(user));
  }
}
