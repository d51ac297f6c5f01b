// Keeps mysqld from starting on files that were copied from a running server, as by Velero's File
// System Backup. They come from different moments, so their GTID set can claim transactions that
// some tables lack, and no comparison of the members would show that.
//
// While the Pod runs, a marker in the data directory holds that directory's identity in its file
// system. A volume snapshot keeps the identity, and a file copy does not. Some network file systems
// change it at every mount, so only the volume of an earlier Cluster object is ever refused.

import { stat } from "node:fs/promises";
import { z } from "zod";
import { dataDirectoryOn } from "../../api/agent/pod-paths.ts";
import { ACCEPT_COPY_ANNOTATION } from "../../api/labels.ts";
import { ForeignVolumeError } from "../../base/errors.ts";
import type { Identity } from "../settings.ts";
import { StateFile } from "./state-file.ts";

const markerSchema = z.object({ clusterUid: z.string(), directory: z.string() });
type Marker = z.infer<typeof markerSchema>;

export type MemberVolume = {
  readonly volumeDirectory: string;
  readonly clusterUid: string;
};

/** @throws ForeignVolumeError if the data is a file copy that the user has not accepted */
export async function assertNoFileCopy(
  volume: MemberVolume & Pick<Identity, "clusterName" | "namespace">,
  readAnnotations: () => Promise<Readonly<Record<string, string>> | undefined>,
): Promise<void> {
  const { clusterName, clusterUid, namespace, volumeDirectory } = volume;
  const marker = await markerOn(volumeDirectory).read();
  if (marker === undefined || marker.clusterUid === clusterUid) return;
  if (marker.directory === await readDirectoryIdentity(volumeDirectory)) return;
  if ((await readAnnotations())?.[ACCEPT_COPY_ANNOTATION] === clusterUid) return;
  throw new ForeignVolumeError(
    "this volume has files that were copied from a running server, so they may be inconsistent. " +
      "Restore a Backup instead; see deploy/docs/restore-namespace.md. Only if the files came " +
      `from a volume snapshot, run: kubectl annotate --overwrite -n ${namespace} mysqlcluster ` +
      `${clusterName} ${ACCEPT_COPY_ANNOTATION}=${clusterUid}`,
  );
}

export async function markVolumeInUse(volume: MemberVolume): Promise<void> {
  const { clusterUid, volumeDirectory } = volume;
  const directory = await readDirectoryIdentity(volumeDirectory);
  await markerOn(volumeDirectory).write({ clusterUid, directory });
}

/** Call this only while mysqld is stopped. Its files can then be copied. */
export function markVolumeIdle(volumeDirectory: string): Promise<void> {
  return markerOn(volumeDirectory).remove();
}

async function readDirectoryIdentity(volumeDirectory: string): Promise<string> {
  const { birthtimeNs, ino } = await stat(dataDirectoryOn(volumeDirectory), { bigint: true });
  return `${ino} ${birthtimeNs}`;
}

function markerOn(volumeDirectory: string): StateFile<Marker> {
  return new StateFile(`${dataDirectoryOn(volumeDirectory)}/in-use.json`, markerSchema);
}
