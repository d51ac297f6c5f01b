// Detects whether this operator's Backup CRD is installed. The CRD cannot be installed next to
// Oracle's current MySQL operator, whose own CRD has the same name but another kind and version.
// The check requests only our API version, so it never reads Oracle's objects.

import type { Backup } from "../../api/backup/backup.ts";
import { BACKUPS_DISABLED_MESSAGE } from "../../api/backup/disabled.ts";
import { backups } from "../../api/group.ts";
import { untilAborted } from "../../base/clock.ts";
import { errorLogFields } from "../../base/errors.ts";
import { isForbidden, isUnknownKindError } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { ControllerOptions } from "../options.ts";

const RECHECK_INTERVAL_MS = 10_000;
const RETRY_DELAY_MS = 2_000;

export const meansDisabled = (error: unknown): boolean =>
  isUnknownKindError(error) || isForbidden(error);

export type BackupLookupResult = {
  readonly backup?: Backup | undefined;
  readonly areBackupsDisabled?: boolean;
};

export async function findBackup(
  client: KubeClient,
  target: { readonly namespace: string | undefined; readonly name: string },
  signal: AbortSignal,
): Promise<BackupLookupResult> {
  try {
    return { backup: await client.of(backups).get(target, signal) };
  } catch (error) {
    if (meansDisabled(error)) return { areBackupsDisabled: true };
    throw error;
  }
}

type Options = Pick<ControllerOptions, "client" | "clock" | "log"> & {
  /** The namespaces that the operator manages. An empty list means all namespaces. */
  readonly namespaces: readonly string[];
};

/**
 * Polls until the Backup CRD is installed and readable, so that installing it needs no operator
 * restart.
 */
export class BackupCrdDetector {
  readonly #options: Options;
  readonly #checked = Promise.withResolvers<void>();
  readonly #served = Promise.withResolvers<void>();
  readonly #listeners: (() => void)[] = [];
  #isDisabled = false;

  /** Resolves after the first check for the Backup CRD, whether or not the CRD was found. */
  readonly checked: Promise<void> = this.#checked.promise;
  readonly served: Promise<void> = this.#served.promise;

  constructor(options: Options) {
    this.#options = options;
  }

  get isDisabled(): boolean {
    return this.#isDisabled;
  }

  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Runs until the signal is aborted. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const pauseMs = await this.#check(signal);
      this.#checked.resolve();
      if (pauseMs === undefined) break;
      await this.#options.clock.sleep(pauseMs, signal).catch(() => {}); // an abort ends the loop
    }
    await untilAborted(signal);
  }

  /** Returns the time until the next check, or undefined if none is needed. */
  async #check(signal: AbortSignal): Promise<number | undefined> {
    const { client, log, namespaces } = this.#options;
    try {
      for (const namespace of namespaces.length > 0 ? namespaces : [undefined]) {
        await client.of(backups).list({ namespace, limit: 1 }, signal);
      }
    } catch (error) {
      if (!meansDisabled(error)) {
        log.debug("cannot check whether the Backup CRD is installed", errorLogFields(error));
        return RETRY_DELAY_MS;
      }
      if (this.#change(true)) {
        log.warn("backups are off", { why: BACKUPS_DISABLED_MESSAGE, ...errorLogFields(error) });
      }
      return RECHECK_INTERVAL_MS;
    }
    if (this.#change(false)) log.info("backups are on");
    this.#served.resolve();
    return undefined;
  }

  #change(isDisabled: boolean): boolean {
    if (this.#isDisabled === isDisabled) return false;
    this.#isDisabled = isDisabled;
    for (const listener of this.#listeners) listener();
    return true;
  }
}
