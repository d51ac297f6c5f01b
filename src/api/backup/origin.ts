// Reads from a backup's path which namespace, Cluster and Backup it was stored for. Pure.

import { isDumpPath } from "./backup.ts";

export type BackupOrigin = {
  readonly namespace: string;
  /** The Cluster's name, followed by a dash and the Backup's name in a dump's path. */
  readonly subject: string;
  /** When the Backup object was created, as YYYYMMDDhhmmss. */
  readonly createdAt: string;
  /** The first eight characters of that object's UID. */
  readonly uid: string;
};

const PHYSICAL =
  /(?:^|\/)(?<namespace>[a-z\d-]+)\.(?<subject>[a-z\d-]+)\.\w{8}\/backups\/(?<time>\d{8}T\d{6})Z-(?<uid>\w{8})(?:-\w+)?$/;
const DUMP =
  /(?:^|\/)(?<subject>[^/]+)\.(?<namespace>[a-z\d-]+)-(?<uid>\w{8})\.(?<time>\d{14})\.sql\.\w+$/;

/** Stored data up to 0.2.0: a dump's path has no origin. */
export function originOf(path: string | undefined = ""): BackupOrigin | undefined {
  const { groups } = (isDumpPath(path) ? DUMP : PHYSICAL).exec(path) ?? {};
  if (groups === undefined) return undefined;
  const { namespace = "", subject = "", time = "", uid = "" } = groups;
  return { namespace, subject, createdAt: time.replace("T", ""), uid };
}
