// `backup choose-donor`: the first Job of a snapshot Backup. It chooses the member whose volume the
// operator then snapshots, and stores what the proof (prove.ts) must know of that member.

import { z } from "zod";
import type { DonorChoice } from "../../api/backup/volume-snapshot.ts";
import { TerminalError } from "../../base/errors.ts";
import { compressAndEncrypt, decryptAndDecompressWithAnyKey } from "../../base/seal.ts";
import { readSystemZoneRules } from "../../mysql/backup/time-zones.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import {
  DURABILITY_VARIABLES,
  findRelaxedDurabilityVariables,
} from "../../mysql/config/durability.ts";
import { readLastCloneTime } from "../../mysql/replication/last-clone.ts";
import type { Session } from "../../mysql/session.ts";
import { type DonorOptions, findCaughtUpDonor } from "../create/catch-up.ts";
import { assertCopyable } from "../create/clone.ts";
import { readScheduledEventVersions } from "../create/copied-events.ts";
import { attemptFolder, type BackupAttempt, checkBackupStorageAccess } from "../create/create.ts";
import { podOf } from "../create/donor.ts";
import { putAndReadBack } from "../create/read-back.ts";
import { openMemberSession, withMemberSession } from "../group.ts";
import { DONOR_RECORD_NAME } from "../manifest.ts";
import {
  openBackupStore,
  readBackupEncryptionKey,
  readEncryptionKeysFromSecret,
  type StorageOptions,
} from "../storage.ts";

const memberSchema = z.object({
  host: z.string(),
  port: z.int(),
  state: z.string(),
  role: z.string(),
  version: z.string(),
});

const donorRecordSchema = z.object({
  donor: memberSchema,
  primary: memberSchema,
  completeUntil: z.number(),
  viewId: z.string(),
  /** The snapshot must have these transactions, and may have later ones. */
  gtids: z.string(),
  identity: z.object({ serverUuid: z.string(), serverVersion: z.string(), clonedAt: z.number() }),
  events: z.array(z.object({ id: z.string(), status: z.string(), alteredAt: z.number() })),
  systemZone: z.array(z.object({ since: z.int(), offset: z.int() })),
});

export type DonorRecord = z.infer<typeof donorRecordSchema>;

const STORAGE_RETRY_TIMEOUT_MS = 60_000;

export async function chooseSnapshotDonor(
  options: BackupAttempt & DonorOptions,
  signal: AbortSignal,
): Promise<DonorChoice> {
  await checkBackupStorageAccess(options, signal);
  const caughtUp = await findCaughtUpDonor(options);
  const { donor, primary } = caughtUp;
  using session = await openMemberSession(options, donor);
  await assertDurable(session);
  await assertCopyable(options, session, caughtUp);
  // A crash recovery reads the whole of the last binary log, which can have a gigabyte.
  await session.query("FLUSH LOCAL BINARY LOGS");
  const record: DonorRecord = {
    ...caughtUp,
    identity: await readDataIdentity(session),
    gtids: await readExecutedGtids(session),
    events: await withMemberSession(options, primary, readScheduledEventVersions),
    systemZone: [...await withMemberSession(options, primary, readSystemZoneRules)],
  };
  const folder = attemptFolder(options);
  const key = await readBackupEncryptionKey(options);
  const data = await compressAndEncrypt(
    Buffer.from(JSON.stringify(record)),
    DONOR_RECORD_NAME,
    key,
  );
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  await putAndReadBack(store, { key: `${folder}/${DONOR_RECORD_NAME}`, data }, signal);
  options.log.info("the member to snapshot is chosen", { member: podOf(donor) });
  return { donor: podOf(donor), folder };
}

/** `path` is the folder that `chooseSnapshotDonor` has returned. */
export async function readDonorRecord(
  options: StorageOptions & { readonly path: string },
  signal: AbortSignal,
): Promise<DonorRecord> {
  const key = `${options.path}/${DONOR_RECORD_NAME}`;
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const data = await store.get(key, signal);
  const keys = await readEncryptionKeysFromSecret(options.encryptionDirectory);
  const text = data && await decryptAndDecompressWithAnyKey(data, DONOR_RECORD_NAME, keys);
  if (text === undefined) throw new TerminalError(`${key} is missing, damaged or has another key`);
  return donorRecordSchema.parse(JSON.parse(text.toString()));
}

/** Changes whenever the member's data is replaced or upgraded. */
export async function readDataIdentity(session: Session): Promise<DonorRecord["identity"]> {
  const [row] = await session.query("SELECT @@server_uuid uuid, VERSION() version");
  const clonedAt = await readLastCloneTime(session);
  return { serverUuid: String(row?.uuid), serverVersion: String(row?.version), clonedAt };
}

/** It reads the running server, because SET GLOBAL can change what the spec says. */
async function assertDurable(session: Session): Promise<void> {
  const columns = DURABILITY_VARIABLES.map((name) => `@@GLOBAL.${name} ${name}`);
  const [row = {}] = await session.query(`SELECT ${columns.join(", ")}`);
  const settings = DURABILITY_VARIABLES.map((name) => ({ name, value: String(row[name]) }));
  const relaxed = findRelaxedDurabilityVariables(settings);
  if (relaxed.length === 0) return;
  throw new TerminalError(
    `a volume snapshot could lack commits or have torn pages, because of ${relaxed.join(", ")}. ` +
      "Remove that setting, or remove volumeSnapshotClassName to take an uploaded backup",
  );
}
