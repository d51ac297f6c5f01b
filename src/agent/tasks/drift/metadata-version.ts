// Warns if the InnoDB Cluster metadata has another version than the one that the agents' MySQL Shell
// calls are tested with. The agents never upgrade it, because that cannot be undone.

import type { Finding } from "../../../api/agent/findings.ts";
import { compareVersions, parseVersion } from "../../../api/cluster/version.ts";
import { METADATA_SCHEMA } from "../../../mysql/queries.ts";
import { NO_METADATA_ERRORS } from "../../../mysql/replication/cluster-tags.ts";
import { ignoreErrno, type Session } from "../../../mysql/session.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import { isLostConnection, type Task, type TaskDeclaration } from "../task.ts";

type Options = { readonly local: Pick<LocalServerObserver, "withSession"> };

/** MySQL Shell 9.6 creates this version. */
const EXPECTED_VERSION = "2.4.0";
/** MySQL Shell sets this version while it upgrades the metadata. */
const UPGRADING_VERSION = "0.0.0";
const VERSION_SQL =
  `SELECT CONCAT_WS('.', major, minor, patch) version FROM ${METADATA_SCHEMA}.schema_version`;
const UPGRADE_COMMAND = "run dba.upgradeMetadata() on the primary with the MySQL Shell of the " +
  "agents' image. A newer Shell could leave metadata that the agents cannot use";

/** Pure: the problem with this version of the metadata and its remedy, if there is one. */
export function describeMetadataVersion(version: string): string | undefined {
  if (version === UPGRADING_VERSION) {
    return "an upgrade of the InnoDB Cluster metadata has not finished, so MySQL Shell refuses " +
      `every join, switchover and reboot. If it was interrupted, ${UPGRADE_COMMAND}`;
  }
  const [found, expected] = [version, EXPECTED_VERSION].map(parseVersion);
  const order = found && expected ? compareVersions(found, expected) : 0;
  if (order === 0) return undefined;
  const fact = `the InnoDB Cluster metadata has version ${version} instead of ${EXPECTED_VERSION}`;
  if (order < 0) {
    return `${fact}. MySQL Shell 9.6 still operates it, but later Shells may refuse. While all ` +
      `members are ONLINE and all agents have the current image, ${UPGRADE_COMMAND}`;
  }
  return `${fact}. A MySQL Shell that is older than the metadata refuses every join, switchover ` +
    "and reboot. Check that the agents' image has the Shell that wrote the metadata, or a newer one";
}

export class MetadataVersionObserver implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "metadata-version",
    runsOn: "online",
    whilePaused: "run",
    writes: [],
    intervalMs: 60_000,
    activity: "reading the version of the InnoDB Cluster metadata",
  };
  findings: readonly Finding[] = [];
  readonly isExpected = isLostConnection;
  readonly #options: Options;

  constructor(options: Options) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const version = await this.#options.local.withSession(readVersion);
    const message = version === undefined ? undefined : describeMetadataVersion(version);
    this.findings = message === undefined ? [] : [{ reason: "MetadataVersionDiffers", message }];
  }
}

/** Undefined without metadata, which metadata.ts reports. @throws SqlError */
async function readVersion(session: Session): Promise<string | undefined> {
  const [row] = await session.query(VERSION_SQL).catch(ignoreErrno(...NO_METADATA_ERRORS)) ?? [];
  return row && String(row.version);
}
