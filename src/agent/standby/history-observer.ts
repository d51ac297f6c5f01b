// Observes the source together with its history. The site record gets an observation only every few
// seconds, so the newer ones are kept here.

import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { unionGtidSets } from "../../mysql/replication/gtid.ts";
import type { Session } from "../../mysql/session.ts";
import { isSiteOpen, type SiteRecord, type SourceSeen } from "../../mysql/standby/site-record.ts";
import {
  readOwnedGtids,
  readSourceHistory,
  type SourceHistory,
} from "../../mysql/standby/source-history.ts";
import {
  isDamaged,
  type LocalSiteFacts,
  shouldFollow,
  type SiteFacts,
  type SourceFacts,
} from "./decide/facts.ts";
import { deriveSourceSeen } from "./decide/faults.ts";
import type { SourceObserver } from "./source-observer.ts";

type HistoryFacts = Pick<SiteFacts, "committing" | "history" | "seen">;

export class SourceHistoryObserver {
  readonly #source: Pick<SourceObserver, "observe">;
  readonly #local: Session;
  #seen: SourceSeen | undefined;

  constructor(source: Pick<SourceObserver, "observe">, local: Session) {
    this.#source = source;
    this.#local = local;
  }

  /** @throws SqlError if the local server fails */
  async observe(
    local: LocalSiteFacts,
    record: SiteRecord,
  ): Promise<{ source: SourceFacts; history: HistoryFacts }> {
    const { executed, id, spec, viewId } = local;
    const isPeer = spec?.peer ?? false;
    const follows = record.holder !== id && record.mayFollow && !isDamaged(record);
    const seen = follows ? this.#seen ?? record.sourceSeen : undefined;
    const isConnected = local.channel?.receiver.isRunning;
    let history: SourceHistory | undefined;
    const source = await this.#source.observe(local, async (session, source) => {
      if (!isPeer && !follows) return;
      history = await readSourceHistory(session, { source, isPeer, seen, executed, isConnected });
    });
    const committing = record.holder === id && !isSiteOpen(record, viewId)
      ? unionGtidSets(await readOwnedGtids(this.#local), await readExecutedGtids(this.#local))
      : undefined;
    return { source, history: { committing, history, seen } };
  }

  /** Call this if the facts need no step. Those of a paused site may show an unrecorded fault. */
  accept(facts: SiteFacts): void {
    if (facts.wanted === undefined || !shouldFollow(facts) || isDamaged(facts.record)) return;
    this.#seen = deriveSourceSeen(facts);
  }

  /** Call this when the record gets another observation. */
  forget(): void {
    this.#seen = undefined;
  }
}
