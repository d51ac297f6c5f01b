// Asks the members themselves what their volumes hold, because the status may be seconds old.

import { dataDirectoryOn, POD_PATHS } from "../../api/agent/pod-paths.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import type { VolumeClaimTemplate } from "../../api/cluster/volume-claim.ts";
import { requestedBytes } from "../../api/cluster/volume-move.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import { type Kubectl, KubectlError } from "../kubectl.ts";
import { prepareMysqlClient } from "../mysql-client.ts";
import type { Member } from "./decide.ts";

export type Contents = {
  /** The most that a clone of any member copies. */
  readonly dataBytes: number;
  /** The folders that a clone does not copy, as POD:PATH. */
  readonly keptFolders: readonly string[];
};

const DATA = dataDirectoryOn(POD_PATHS.volume);
/** Prints the data's size in KiB, and then previous data, saved transactions and saved relay logs. */
const INSPECT_SCRIPT =
  `du -sk --exclude='binlog.*' --exclude='relay-bin*' --exclude='#received-*' ${DATA}/ || exit; ` +
  `for path in ${DATA}.before-* ${POD_PATHS.volume}/errant/* ${DATA}/'#received-'*; do ` +
  'if [ -e "$path" ]; then echo "$path"; fi; done';
/** The rest is for binary logs, temporary files and growth. */
const MAX_DATA_SHARE = 2 / 3;
const CATCH_UP_SECONDS = 10;
const GIB = 2 ** 30;
/** A third of a very small volume would not even hold the file system's own data. */
const MIN_SPARE_BYTES = GIB / 2;

/** @throws KubectlError */
export function inspectVolumes(
  kubectl: Kubectl,
  members: readonly Member[],
  replaced: readonly Member[],
): Contents {
  const found = members.map((member) => {
    const script = ["exec", member.name, "--container=mysql", "--", "sh", "-c", INSPECT_SCRIPT];
    const [size = "", ...paths] = kubectl.run(script).trimEnd().split("\n");
    const bytes = parseInt(size) * 1024;
    if (!(bytes > 0)) throw new KubectlError(`cannot measure the data of ${member.name}`);
    const folders = replaced.includes(member) ? paths.map((path) => `${member.name}:${path}`) : [];
    return { bytes, folders };
  });
  return {
    dataBytes: Math.max(0, ...found.map(({ bytes }) => bytes)),
    keptFolders: found.flatMap(({ folders }) => folders),
  };
}

export const describeDataSize = ({ dataBytes }: Contents): string =>
  `${(dataBytes / GIB).toFixed(2)} GiB`;

/** Pure. */
export function findLackOfRoom(
  contents: Contents,
  wanted: VolumeClaimTemplate,
): string | undefined {
  const needed = Math.max(
    contents.dataBytes / MAX_DATA_SHARE,
    contents.dataBytes + MIN_SPARE_BYTES,
  );
  if (needed <= requestedBytes(wanted)) return undefined;
  return `the data takes ${
    describeDataSize(contents)
  }, and must leave a third of a new volume free, and 512Mi. ` +
    `Set the storage in spec.volumeClaimTemplate to at least ${Math.ceil(needed / GIB)}Gi. ` +
    "If many rows were deleted, OPTIMIZE TABLE frees their space";
}

/**
 * Returns undefined if every other member has applied all transactions of `leaving`, and sees all
 * members ONLINE. Otherwise it says what to wait for.
 * @throws KubectlError
 */
export function findMissingCopy(
  kubectl: Kubectl,
  { cluster, members }: { readonly cluster: Cluster; readonly members: readonly Member[] },
  leaving: string,
): string | undefined {
  const query = (member: string, sql: string): string => {
    const client = prepareMysqlClient(kubectl, cluster, { member }) ?? [];
    return kubectl.run([...client, "--skip-column-names", "--connect-timeout=10"], sql).trim();
  };
  const gtids = new GtidSet(query(leaving, "SELECT @@GLOBAL.gtid_executed").replaceAll("\\n", ""));
  const check = `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', ${CATCH_UP_SECONDS}); ` +
    "SELECT COUNT(*) FROM performance_schema.replication_group_members " +
    "WHERE MEMBER_STATE = 'ONLINE'";
  for (const { name } of members.filter(({ name }) => name !== leaving)) {
    const [hasTimedOut, online] = query(name, check).split("\n");
    if (hasTimedOut !== "0") return `Waiting until ${name} has all transactions of ${leaving}`;
    if (Number(online) !== members.length) return `Waiting until ${name} sees all members ONLINE`;
  }
  return undefined;
}
