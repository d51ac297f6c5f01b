// The agent's I/O: files, child processes, MySQL connections and account passwords. The simulation
// replaces all of it with one object of type AgentIo.

import { readFile } from "node:fs/promises";
import type { BinlogArchiveLocation } from "../../agent/tasks/archive/archive.ts";
import type { ActionDependencies } from "../../agent/act/call.ts";
import { EncryptedPasswordHistory } from "../../agent/tasks/accounts/password-history.ts";
import { saveErrantTransactions } from "../../agent/act/save-errant.ts";
import {
  previousPasswords,
  type SecretBackedAccount,
} from "../../agent/tasks/accounts/secret-login.ts";
import { ApplierErrorRecord } from "../../agent/observe/applier-error.ts";
import { CloneCounter } from "../../agent/observe/clone-count.ts";
import { PageRecords } from "../../agent/observe/damage.ts";
import { GtidMisnumberingMarkerFile } from "../../agent/observe/misnumbering.ts";
import type { OpenSession } from "../../agent/context.ts";
import { readOptionalFile, replaceFile } from "../../agent/init/files.ts";
import { HostsFile } from "../../agent/init/hosts-file.ts";
import {
  BUILT_IN_SETTINGS_FILE,
  caBundlePath,
  readPasswordFile,
  renderMyCnfFromMountedFiles,
  writeClientOptionFile,
  writeStartupSql,
} from "../../agent/init/init.ts";
import { isServerRunning } from "../../agent/init/running-marker.ts";
import { dataDirectoryPath } from "../../agent/init/scripts.ts";
import { findVerifyingCaFile, readSmallFile } from "../../agent/init/trust.ts";
import { createDiskIo, type DiskIo } from "../../agent/observe/disk.ts";
import type { MyCnfFilesReader } from "../../agent/tasks/settings/pending.ts";
import type { AgentSettings, Identity } from "../../agent/settings.ts";
import type { TaskDeclaration } from "../../agent/tasks/task.ts";
import type { AgentConfig } from "./flags.ts";
import { readMyCnfInputs } from "./inputs.ts";
import { AGENT_USER } from "../../api/names.ts";
import { clusterStorageRoot } from "../../api/backup/log-archive.ts";
import { readMountedConfigHash } from "../../agent/init/mounted-config.ts";
import { HOSTS_FILE, POD_PATHS, RESTORED_BACKUP_INFO_FILE } from "../../api/agent/pod-paths.ts";
import { storagePrefixOf } from "../../api/backup/storage-provider.ts";
import {
  openBackupStore,
  readBackupEncryptionKey,
  readEncryptionKeysFromSecret,
} from "../../backup/storage.ts";
import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { Secret } from "../../base/secret.ts";
import { createExec, type Exec, withLogFileSizeLimit } from "../../mysql/exec.ts";
import { normaliseGtidSet } from "../../mysql/replication/gtid.ts";
import { renderMyCnfWithoutUserSettings } from "../../mysql/config/my-cnf.ts";
import { type Login, openSession } from "../../mysql/session.ts";

type InstanceContext = {
  readonly config: AgentConfig & { readonly env: Readonly<Record<string, string | undefined>> };
  readonly settings: AgentSettings;
  readonly identity: Identity;
  readonly clock: Clock;
};

/** The agent's access to files, child processes and MySQL servers. */
export type AgentIo = {
  readonly exec: Exec;
  readonly open: OpenSession;
  /** Undefined if the Pod resolves the members' names through DNS. */
  readonly hosts?: HostsFile | undefined;
  /**
   * Returns the login of the agents' MySQL account. It includes the account's previous passwords,
   * which are tried if the current one is refused.
   */
  readonly login: () => Promise<Login>;
  readonly agentAccount: SecretBackedAccount;
  readonly rootAccount: SecretBackedAccount;
  /**
   * Writes the agents' password to two files: MySQL Shell's option file, and the SQL file that
   * mysqld runs when it next starts. Call it only after the local server has accepted the password.
   */
  readonly adoptPassword: (password: Secret) => Promise<void>;
  /** Reads the metrics exporter's MySQL password. Undefined if the Cluster has no exporter. */
  readonly readExporterPassword: () => Promise<Secret | undefined>;
  /** Whether the mysqld process is running, as recorded by its wrapper script mysqld.sh. */
  readonly isRunning: () => Promise<boolean>;
  readonly countRestarts: () => number;
  readonly saveErrant: ActionDependencies["saveErrant"];
  readonly readRestored: () => Promise<string | undefined>;
  /** Resolves to undefined if the spec has no binary log archive. */
  readonly openArchive: () => Promise<BinlogArchiveLocation | undefined>;
  readonly disk: DiskIo;
  /**
   * The marker file which records that this server assigns different GTIDs than its group does (see
   * agent/tasks/drift/gtid-numbering.ts). Undefined in simulation tests, which have no files.
   */
  readonly misnumbering?: GtidMisnumberingMarkerFile;
  readonly applierErrors?: ApplierErrorRecord;
  readonly clones?: CloneCounter;
  readonly pages?: PageRecords;
  readonly serverFiles: MyCnfFilesReader;
  /** The simulation runs only some of the tasks. */
  readonly runsTask?: (task: TaskDeclaration) => boolean;
};

export function createAgentIo(
  { clock, config, identity, log, settings }: InstanceContext & { readonly log: Logger },
): AgentIo {
  const { agentDirectory, runDirectory, volumeDirectory } = config;
  const places = { volumeDirectory, dataDirectory: dataDirectoryPath(config) };
  const createAccount = (
    user: string,
    passwordFile: string,
    historyFile: string,
  ): SecretBackedAccount => ({
    login: async () => ({
      user,
      password: new Secret(await readPasswordFile(passwordFile)),
      ca: readCaBundle(config),
    }),
    history: {
      read: async () => JSON.parse(readSmallFile(historyFile) || "[]"),
      write: (passwords) => replaceFile(historyFile, JSON.stringify(passwords), 0o600),
    },
  });
  const agentAccount = createAccount(
    AGENT_USER,
    config.agentPasswordFile,
    `${agentDirectory}/agent-passwords.json`,
  );
  const withPersistentHistory = (
    account: SecretBackedAccount,
    name: string,
  ): SecretBackedAccount => {
    const file = `${volumeDirectory}/${name}-passwords`;
    return {
      ...account,
      history: new EncryptedPasswordHistory({ account, agents: agentAccount, file, log }),
    };
  };
  let files: ServerFiles | undefined;
  const root = createAccount(
    "root",
    config.rootPasswordFile,
    `${agentDirectory}/root-passwords.json`,
  );
  return {
    exec: withLogFileSizeLimit(createExec(clock), `${agentDirectory}/shell/mysqlsh.log`),
    open: openSession,
    hosts: HostsFile.openIfMounted(`${POD_PATHS.hosts}/${HOSTS_FILE}`),
    login: async () => {
      const [login, history] = await Promise.all([
        agentAccount.login(),
        agentAccount.history.read(),
      ]);
      const others = previousPasswords(history, login.password).map((one) => new Secret(one));
      return { ...login, others };
    },
    agentAccount: withPersistentHistory(agentAccount, "agent"),
    rootAccount: withPersistentHistory(root, "root"),
    adoptPassword: async (password) => {
      await writeClientOptionFile(config, password.reveal());
      await writeStartupSql({ runDirectory, settings }, password.reveal());
    },
    readExporterPassword: async () => {
      const text = await readOptionalFile(config.exporterPasswordFile);
      return text === "" ? undefined : new Secret(text);
    },
    isRunning: () => isServerRunning(runDirectory),
    countRestarts: () => readSmallFile(`${runDirectory}/restarts`).split("\n").length - 1,
    readRestored: async () => {
      const text = await readOptionalFile(`${volumeDirectory}/${RESTORED_BACKUP_INFO_FILE}`);
      if (text === "") return undefined;
      return normaliseGtidSet((JSON.parse(text) as { gtidExecuted: string }).gtidExecuted);
    },
    openArchive: () => openArchive({ clock, config, identity, settings }, log),
    disk: createDiskIo(volumeDirectory),
    misnumbering: new GtidMisnumberingMarkerFile(places.dataDirectory),
    applierErrors: new ApplierErrorRecord(places.dataDirectory),
    pages: new PageRecords(places.dataDirectory),
    clones: new CloneCounter(volumeDirectory),
    serverFiles: async () => files = await readServerFiles(config, identity, files),
    saveErrant: (session, discarded) =>
      saveErrantTransactions({ session, ...discarded, ...places }),
  };
}

/**
 * How long a failing request to the archive's storage is retried. The limit can be short, because
 * the archive task repeats a failed upload on its next run.
 */
const ARCHIVE_RETRY_TIMEOUT_MS = 20_000;

async function openArchive(
  { clock, config, identity, settings: { archive, clusterUid: uid } }: InstanceContext,
  log: Logger,
): Promise<BinlogArchiveLocation | undefined> {
  if (archive === undefined) return undefined;
  const storage = {
    clock,
    log,
    env: config.env,
    storage: archive.storageProvider,
    keysDirectory: POD_PATHS.storageKeys,
    backupsDirectory: POD_PATHS.storageVolume,
    encryptionDirectory: POD_PATHS.encryptionKey,
  };
  const { clusterName: name, namespace } = identity;
  return {
    key: await readBackupEncryptionKey(storage),
    readKeys: async () => ({
      current: await readBackupEncryptionKey(storage),
      ids: (await readEncryptionKeysFromSecret(POD_PATHS.encryptionKey)).map(({ id }) => id),
    }),
    store: openBackupStore(storage, ARCHIVE_RETRY_TIMEOUT_MS),
    root: clusterStorageRoot(storagePrefixOf(archive.storageProvider), { name, namespace, uid }),
    intervalMs: archive.intervalSeconds * 1000,
  };
}

/** The CAs that tasks/certificates.ts maintains. Undefined if the agent verifies no member. */
function readCaBundle(config: AgentConfig): string | undefined {
  const mounted = findVerifyingCaFile(config);
  // Running Pods up to 0.6.0: a generated CA is in the bundle only once that task has run.
  return mounted &&
    (readSmallFile(caBundlePath(config.agentDirectory)) || readSmallFile(mounted));
}

type ServerFiles = Awaited<ReturnType<MyCnfFilesReader>>;

async function readServerFiles(
  config: AgentConfig,
  identity: Identity,
  last: ServerFiles | undefined,
): Promise<ServerFiles> {
  const read = (name: string): Promise<string> =>
    readFile(`${config.runDirectory}/${name}`, "utf8");
  // `by` is a hash of the mounted configuration files. The agent reports it to the operator, to
  // show which version of the configuration it has checked.
  const by = await readMountedConfigHash(config);
  const written = { text: await read("my.cnf"), own: await read(BUILT_IN_SETTINGS_FILE) };
  if (last?.by === by) return { ...last, written };
  const myCnf = await renderMyCnfFromMountedFiles(await readMyCnfInputs(config, identity));
  if (await readMountedConfigHash(config) !== by) throw new Error("the mounted files are changing");
  const wanted = { text: myCnf.text, own: renderMyCnfWithoutUserSettings(myCnf) };
  return { by, written, wanted, user: myCnf.user };
}
