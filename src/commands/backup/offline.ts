// Wires up `backup list`, `extract` and `changes`. They need neither Kubernetes nor a MySQL server, and
// only read from the backup storage.

import { storageRootOfBackup } from "../../api/backup/log-archive.ts";
import { openCliBackupStorage } from "../../backup/offline/access.ts";
import { formatChanges } from "../../backup/archive/change-table.ts";
import { findChanges } from "../../backup/archive/changes.ts";
import { extractBackup } from "../../backup/offline/extract.ts";
import { renderExtractionSummary } from "../../backup/offline/instructions.ts";
import { readBackupInventory } from "../../backup/offline/inventory.ts";
import { formatBackupInventory } from "../../backup/offline/inventory-table.ts";
import type { StorageOptions } from "../../backup/storage.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { OfflineBackupCommand } from "../config.ts";
import { REPLAY_MYSQLD_OPTIONS } from "../../controllers/jobs/restore-job.ts";

const EARLIER_CLUSTER_NOTE = "An earlier Cluster of this name has its own folder; see backup list.";

type Deps = { readonly log: Logger; readonly clock: Clock; readonly env?: StorageOptions["env"] };

/**
 * Runs the command, and returns the text for standard output.
 * @throws if the command fails. The message is reworded for command-line users: it names flags
 * instead of fields of Kubernetes resources.
 */
export async function runOfflineBackupCommand(
  command: OfflineBackupCommand,
  deps: Deps,
  signal: AbortSignal,
): Promise<string> {
  const { json, prefix } = command.config;
  const access = await openCliBackupStorage({ ...command.config, ...deps });
  try {
    if (command.type === "backupList") {
      const inventory = await readBackupInventory({ ...access, ...deps, prefix }, signal);
      return json ? JSON.stringify(inventory, null, 2) : formatBackupInventory(inventory);
    }
    if (command.type === "backupChanges") {
      const root = storageRootOfBackup(command.config.location);
      const found = await findChanges({ ...command.config, ...access, ...deps, root }, signal);
      if (json) return JSON.stringify(found, null, 2);
      return formatChanges(found) + (found.beginsLater ? `\n${EARLIER_CLUSTER_NOTE}` : "");
    }
    const options = {
      ...command.config,
      ...access,
      ...deps,
      replaySettings: REPLAY_MYSQLD_OPTIONS,
    };
    const extraction = await extractBackup(options, signal);
    return json ? JSON.stringify(extraction, null, 2) : renderExtractionSummary(extraction);
  } catch (error) {
    throw new Error(replaceFieldsWithFlags(describeError(error)));
  } finally {
    await access.store.close();
  }
}

/**
 * The backup code is shared with the Jobs, so its error messages name fields of Kubernetes
 * resources. These replacements make the messages name command-line flags instead.
 */
const ERROR_TEXT_REPLACEMENTS: readonly (readonly [RegExp, string])[] = [
  [/name the archive's Secret as until\.encryptionKeySecret/, "add its key to --key-file"],
  [/in the credentials' Secret/, "in --credentials"],
  [/the credentials' Secret/, "--credentials"],
  [/set forcePathStyle: true/, "add --force-path-style"],
  [/as caBundle/, "as --ca-file"],
  [/ from this Pod/, ""],
  [/get, put, delete and list objects/, "get and list objects"],
  [/request a larger volume in volumeClaimTemplate/, "choose another --output"],
  [/UID 27 \(mysql\) has no permission/, "permission is denied"],
  [/leave out until/, "leave out --until"],
];

const replaceFieldsWithFlags = (message: string): string =>
  ERROR_TEXT_REPLACEMENTS.reduce(
    (text, [remedy, instead]) => text.replace(remedy, instead),
    message,
  );
