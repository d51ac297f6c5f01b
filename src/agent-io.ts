// What one agent reaches on its machine: its files, its programs, its server's protocol and its accounts. Decides nothing.

import { existsSync, readFileSync } from "node:fs";
import { access, readFile } from "node:fs/promises";
import type { ArchivePlace } from "./agent/tasks/archive/archive.ts";
import type { PerformOptions } from "./agent/act/call.ts";
import { KeptPasswords } from "./agent/tasks/accounts/password-history.ts";
import { saveErrant } from "./agent/act/save-errant.ts";
import { type Account, passwordsBefore } from "./agent/tasks/accounts/secret-login.ts";
import type { OpenSession } from "./agent/context.ts";
import {
  agentDirectoryOf,
  authoritiesFile,
  OWN_SETTINGS,
  prepareLaterStarts,
  readOptional,
  readPassword,
  renderServerFile,
  replaceFile,
  writeClientFile,
} from "./agent/init/init.ts";
import { dataDirectory } from "./agent/init/scripts.ts";
import { type DiskPorts, volumePorts } from "./agent/observe/disk.ts";
import type { ServerFiles } from "./agent/observe/pending.ts";
import { type AgentSettings, type Identity, parseAgentSettings } from "./agent/settings.ts";
import { AGENT_USER } from "./api/names.ts";
import { archiveRoot } from "./api/backup/log-archive.ts";
import { markOfTexts } from "./api/agent/instance-report.ts";
import { PLACES, RESTORED } from "./api/agent/pod-paths.ts";
import { prefixOf } from "./api/backup/storage-provider.ts";
import { openStore, readSealKey } from "./backup/storage.ts";
import type { Clock } from "./base/clock.ts";
import type { Logger } from "./base/log.ts";
import { Secret } from "./base/secret.ts";
import type { AgentConfig } from "./cli/config.ts";
import { createExec, type Exec, withShortLog } from "./mysql/exec.ts";
import { normaliseGtidSet } from "./mysql/replication/gtid.ts";
import { ownSettings } from "./mysql/config/my-cnf.ts";
import { type Login, openSession } from "./mysql/session.ts";
import { readAccounts } from "./mysql/accounts/stored-accounts.ts";

const TEMPORARY_DIRECTORY = "/tmp";
const SETTINGS_FILE = "cluster.json";

type Place = {
  readonly config: AgentConfig & { readonly env: Readonly<Record<string, string | undefined>> };
  readonly settings: AgentSettings;
  readonly identity: Identity;
  readonly clock: Clock;
};

/** What the agent reaches on its machine and over MySQL's protocol. */
export type AgentPorts = {
  readonly exec: Exec;
  readonly open: OpenSession;
  /** The agents' account, by any password that its Secret had. */
  readonly login: () => Promise<Login>;
  readonly ownAccount: Account;
  readonly rootAccount: Account;
  /** For MySQL Shell and the next mysqld: the server knows this password of the agents. */
  readonly adopt: (password: Secret) => Promise<void>;
  /** Undefined: there is no metrics exporter. */
  readonly readExporterPassword: () => Promise<Secret | undefined>;
  /** Whether the container's loop has a mysqld running. */
  readonly isRunning: () => Promise<boolean>;
  readonly countRestarts: () => number;
  readonly saveErrant: PerformOptions["saveErrant"];
  readonly readRestored: () => Promise<string | undefined>;
  /** Undefined: the spec wants none. */
  readonly openArchive: () => Promise<ArchivePlace | undefined>;
  readonly disk: DiskPorts;
  readonly serverFiles: ServerFiles;
  /** Absent for servers without grant tables, as in the simulation. */
  readonly readAccounts?: typeof readAccounts;
};

export function openPorts(
  { clock, config, identity, log, settings }: Place & { readonly log: Logger },
): AgentPorts {
  const { runDirectory, volumeDirectory } = config;
  const agentDirectory = agentDirectoryOf(config);
  const places = { volumeDirectory, dataDirectory: dataDirectory(config) };
  const accountOf = (user: string, passwordFile: string, pastFile: string): Account => ({
    login: async () => ({
      user,
      password: new Secret(await readPassword(passwordFile)),
      ca: settings.tls ? await readAuthorities(config) : undefined,
    }),
    past: {
      read: async () => JSON.parse(readFromMemory(pastFile) || "[]"),
      write: (passwords) => replaceFile(pastFile, JSON.stringify(passwords), 0o600),
    },
  });
  const ownAccount = accountOf(
    AGENT_USER,
    config.agentPasswordFile,
    `${agentDirectory}/agent-passwords.json`,
  );
  const kept = (account: Account, name: string): Account => {
    const file = `${volumeDirectory}/${name}-passwords`;
    return { ...account, past: new KeptPasswords({ account, agents: ownAccount, file, log }) };
  };
  const root = accountOf("root", config.rootPasswordFile, `${agentDirectory}/root-passwords.json`);
  return {
    exec: withShortLog(createExec(clock), `${agentDirectory}/shell/mysqlsh.log`),
    open: openSession,
    readAccounts,
    login: async () => {
      const [login, past] = await Promise.all([ownAccount.login(), ownAccount.past.read()]);
      const others = passwordsBefore(past, login.password).map((one) => new Secret(one));
      return { ...login, others };
    },
    ownAccount: kept(ownAccount, "agent"),
    rootAccount: kept(root, "root"),
    adopt: async (password) => {
      await writeClientFile({ runDirectory, agentDirectory, settings }, password.reveal());
      await prepareLaterStarts({ runDirectory, settings }, password.reveal());
    },
    readExporterPassword: async () => {
      const text = await readOptional(config.exporterPasswordFile);
      return text === "" ? undefined : new Secret(text);
    },
    isRunning: () => access(`${runDirectory}/mysqld.running`).then(() => true, () => false),
    countRestarts: () => readFromMemory(`${runDirectory}/restarts`).split("\n").length - 1,
    readRestored: async () => {
      const text = await readOptional(`${volumeDirectory}/${RESTORED}`);
      if (text === "") return undefined;
      return normaliseGtidSet((JSON.parse(text) as { gtidExecuted: string }).gtidExecuted);
    },
    openArchive: () => openArchive({ clock, config, identity, settings }, log),
    disk: volumePorts(volumeDirectory),
    serverFiles: async () => ({
      // First: if a text changes meanwhile, what is found counts only after the next look.
      by: markOfTexts(
        await readFile(`${config.configDirectory}/${SETTINGS_FILE}`, "utf8"),
        await readOptional(config.userConfigFile),
      ),
      written: {
        text: await readFile(`${runDirectory}/my.cnf`, "utf8"),
        own: await readFile(`${runDirectory}/${OWN_SETTINGS}`, "utf8").catch(() => undefined),
      },
      wanted: {
        text: (await renderServerFile(await mountedSettings(config, identity))).text,
        own: ownSettings(),
      },
      user: {
        userText: await readOptional(config.userConfigFile),
        mysqld: (await readSettings(config)).mysqld,
      },
    }),
    saveErrant: (session, discarded) => saveErrant({ session, ...discarded, ...places }),
  };
}

/** How long one call may be tried again: the next round begins anew anyway. */
const ARCHIVE_PATIENCE_MS = 20_000;

async function openArchive(
  { clock, config, identity, settings: { archive, clusterUid: uid } }: Place,
  log: Logger,
): Promise<ArchivePlace | undefined> {
  if (archive === undefined) return undefined;
  const storage = {
    clock,
    log,
    env: config.env,
    storage: archive.storageProvider,
    keysDirectory: PLACES.storageKeys,
    backupsDirectory: PLACES.storageVolume,
    encryptionDirectory: PLACES.encryptionKey,
  };
  const { clusterName: name, namespace } = identity;
  return {
    key: await readSealKey(storage),
    store: openStore(storage, ARCHIVE_PATIENCE_MS),
    root: archiveRoot(prefixOf(archive.storageProvider), { name, namespace, uid }),
    intervalMs: archive.intervalSeconds * 1000,
  };
}

/** In a Pod of an earlier version the first look at the certificates makes the file. */
async function readAuthorities(config: AgentConfig): Promise<string> {
  const mounted = () => readFile(`${config.tlsDirectory}/ca.crt`, "utf8");
  return await readFile(authoritiesFile(agentDirectoryOf(config)), "utf8").catch(mounted);
}

/** What the server's files are made from. */
export async function mountedSettings(config: AgentConfig, identity: Identity) {
  return {
    ...config,
    identity,
    settings: await readSettings(config),
    temporaryDirectory: TEMPORARY_DIRECTORY,
    userConfigFiles: [config.userConfigFile],
  };
}

export async function readSettings(config: AgentConfig): Promise<AgentSettings> {
  const file = `${config.configDirectory}/${SETTINGS_FILE}`;
  try {
    return parseAgentSettings(await readFile(file, "utf8"));
  } catch (cause) {
    throw new Error(`Cannot read the operator's settings from ${file}`, { cause });
  }
}

/** A small file that is read often, "" if there is none: another thread would cost more than the reading. */
function readFromMemory(file: string): string {
  return existsSync(file) ? readFileSync(file, "utf8") : "";
}
