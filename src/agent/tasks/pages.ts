// Reports the damage mark, shows it to the peers (mysql/pages/state.ts), and checks the pages: after
// a clone, after a crash, on request, and while the member is marked. An agent that restarts begins
// the check of a clone again.

import type { Finding } from "../../api/agent/findings.ts";
import { checkLiveServer, type LiveStep } from "../../mysql/pages/live.ts";
import { type PageState, requestPageCheck, setPageState } from "../../mysql/pages/state.ts";
import { readLastCloneDonor } from "../../mysql/replication/last-clone.ts";
import type { ContextFields } from "../context.ts";
import { isOnline } from "../decide/facts.ts";
import { adviceForDamage } from "../decide/recovery/damage.ts";
import type { DamageMark, PageRecords } from "../observe/damage.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { isMemberAddress } from "../observe/metadata.ts";
import { type PeerConnectionOptions, withPeerSession } from "../observe/peers.ts";
import { isLostConnection, type Task, type TaskDeclaration, type TaskView } from "./task.ts";

type Options = ContextFields<"identity" | "log"> & PeerConnectionOptions & {
  readonly local: Pick<LocalServerObserver, "invalidateData" | "withSession">;
  readonly pages: PageRecords;
};

type Check = {
  readonly steps: AsyncGenerator<LiveStep>;
  readonly clonedAt: number;
  /** The time of the mark when the check began. The check says nothing about a newer mark. */
  readonly markedAt: number | undefined;
  unchecked: number;
};

/** A check reads at most 32 MiB a second. */
const STEPS_PER_RUN = 32;
const RUN_PAUSE_MS = 1_000;
const BAD_PAGE_PAUSE_MS = 3_000;
const INCONCLUSIVE_PAUSE_MS = 600_000;

export class PageCheckTask implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "pages",
    runsOn: "any",
    whilePaused: "run",
    writes: ["innodb_redo_log_archive_dirs", "data/pages-damaged", "data/pages-checked"],
    intervalMs: 5_000,
    isEarly: true,
    activity: "checking the pages of the data files",
    testedBy: "integration/agent-damage.test.ts",
  };
  findings: readonly Finding[] = [];
  readonly isExpected = isLostConnection;
  readonly #options: Options;
  #check: Check | undefined;
  #nextStepAt = -Infinity;
  #checkedClone: number | undefined;
  /** The clone whose donor has been asked to check itself. */
  #reportedClone = 0;
  #shown: PageState | undefined;
  #hasCrashed = false;

  constructor(options: Options) {
    this.#options = options;
  }

  observe({ local }: TaskView): void {
    if (local.server === "up") return;
    // mysqld can also crash at a bad page without saying so.
    if (this.#shown !== undefined && local.server !== "unusable") this.#hasCrashed = true;
    this.#shown = undefined;
  }

  rerunKey({ local }: TaskView): string {
    if (local.server !== "up") return "";
    return `${isOnline(local.member)} ${local.data?.damage} ${local.data?.pageCheck}`;
  }

  async run({ cluster, local }: TaskView): Promise<number | void> {
    const { identity, pages } = this.#options;
    const clonedAt = local.server === "up" ? local.clonedAt ?? 0 : 0;
    const mark = await pages.readMark(clonedAt);
    const advice = adviceForDamage(identity, cluster);
    this.findings = mark ? [{ reason: "PagesDamaged", message: `${mark.damage}. ${advice}` }] : [];
    if (local.server !== "up") return;
    this.#checkedClone ??= await pages.checkedClone.read() ?? 0;
    const isNewClone = clonedAt !== 0 && clonedAt !== this.#checkedClone;
    if (mark && isNewClone) await this.#askDonorToCheck(clonedAt);
    if (mark) await this.#show("damaged");
    else await this.#show(isNewClone ? "pending" : "checked", "requested");
    const isRequested = local.data?.pageCheck === "requested";
    const isDue = mark || isNewClone || this.#hasCrashed || isRequested;
    // A member that aborts whenever it applies never gets ONLINE.
    const mayRunOutside = isRequested && !mark && local.data?.cloneDonor === undefined;
    if (!isDue || !(isOnline(local.member) || mayRunOutside)) return;
    await this.#continueCheck(clonedAt, mark, isOnline(local.member));
    return RUN_PAUSE_MS;
  }

  async #show(state: PageState, kept?: PageState): Promise<void> {
    if (state === this.#shown) return;
    await this.#options.local.withSession((session) => setPageState(session, state, kept));
    this.#shown = state;
    this.#options.local.invalidateData();
  }

  async #askDonorToCheck(clonedAt: number): Promise<void> {
    if (clonedAt === this.#reportedClone) return;
    const { identity, local, log } = this.#options;
    const donor = await local.withSession(readLastCloneDonor);
    // Restored data can name a server of another Cluster.
    try {
      if (isMemberAddress(identity, donor)) {
        await withPeerSession(donor, this.#options, requestPageCheck);
      }
      this.#reportedClone = clonedAt;
    } catch (err) {
      log.debug("cannot ask the donor to check its pages", { donor, err });
    }
  }

  /** A check passes only in the group. Until then, a member that has aborted stays a suspect. */
  async #continueCheck(
    clonedAt: number,
    mark: DamageMark | undefined,
    mayPass: boolean,
  ): Promise<void> {
    const { clock, local, log, pages } = this.#options;
    if (clock.monotonic() < this.#nextStepAt) return;
    const begin = (): AsyncGenerator<LiveStep> =>
      checkLiveServer((work) => local.withSession(work));
    const check = this.#check?.clonedAt === clonedAt
      ? this.#check
      : { steps: begin(), clonedAt, markedAt: mark?.at, unchecked: 0 };
    // A generator that has thrown would look finished, so it is kept only after a step has worked.
    this.#check = undefined;
    let step: LiveStep | undefined;
    for (let count = 0; count < STEPS_PER_RUN && !step?.isBad; count++) {
      const next = await check.steps.next();
      if (next.done && mayPass) return await this.#finish(check);
      if (next.done) break;
      step = next.value;
      check.unchecked += step.unchecked;
    }
    this.#check = check;
    if (step?.isBad) this.#nextStepAt = clock.monotonic() + BAD_PAGE_PAUSE_MS;
    if (step?.damage === undefined || step.damage === mark?.damage) return;
    log.error("the page check found damage", { damage: step.damage });
    await pages.writeMark(step.damage);
  }

  async #finish({ clonedAt, markedAt, unchecked }: Check): Promise<void> {
    const { clock, log, pages } = this.#options;
    const mark = await pages.readMark(clonedAt);
    if (mark !== undefined && (mark.at !== markedAt || unchecked > 0)) {
      // Only mysqld can judge an encrypted page, so its verdict stands.
      if (unchecked > 0) this.#nextStepAt = clock.monotonic() + INCONCLUSIVE_PAUSE_MS;
      return;
    }
    if (mark !== undefined) await pages.removeMark();
    if (clonedAt !== this.#checkedClone) await pages.checkedClone.write(clonedAt);
    this.#checkedClone = clonedAt;
    this.#hasCrashed = false;
    this.#shown = undefined;
    await this.#show("checked");
    log.info("the page check has passed", { unchecked });
  }
}
