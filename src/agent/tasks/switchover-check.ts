// Holds a switchover that can wait for as long as it would stop writes, and reports why. It checks only
// while one is wanted, so the long statements of a quiet Cluster cause no query and no report.

import type { Finding } from "../../api/agent/findings.ts";
import { FORCE_SWITCHOVER_ANNOTATION, SET_PRIMARY_ANNOTATION } from "../../api/labels.ts";
import { Rounds } from "../../base/rounds.ts";
import type { ViewMember } from "../../mysql/queries.ts";
import { addressOf, type Facts, isPrimary, primariesOf, type UpView } from "../decide/facts.ts";
import { isForced, wantedSwitchover } from "../decide/steady.ts";
import { RepeatedFailure } from "../observe/failures.ts";
import type { Observer } from "../observe/observer.ts";
import type { Task, TaskView } from "../observe/task.ts";
import type { Actor } from "../act/actor.ts";
import { type BlockerOptions, Blockers } from "../act/blockers.ts";
import { candidatesOf, type Drainer } from "../act/drain.ts";

export type CheckOptions = BlockerOptions & {
  readonly observer: Pick<Observer, "light">;
  readonly actor: Pick<Actor, "history" | "running" | "holdSwitchover">;
  readonly drainer: Pick<Drainer, "draining">;
};

const EVERY_MS = 500;
const SCHEMAS_DIFFER = "the switchover waits because the members' schemas differ, so another " +
  "primary might lack tables. Repair them, or choose the member that has the data with the " +
  `annotations ${SET_PRIMARY_ANNOTATION} and ${FORCE_SWITCHOVER_ANNOTATION}`;

export class SwitchoverCheck implements Task {
  readonly #options: CheckOptions;
  readonly #rounds: Rounds;
  readonly #failure = new RepeatedFailure(
    "checking what would block the switchover",
    "Check that the agents can log in to every member",
  );
  /** Stands for the switchover that is being checked; a result for another one is dropped. */
  #wanted: { readonly key: string; readonly blockers: Blockers } | undefined;
  #hold: string | undefined;
  #isClear = false;
  #isRestartNext = false;

  constructor(options: CheckOptions) {
    this.#options = options;
    this.#rounds = new Rounds(options.clock);
  }

  get findings(): readonly Finding[] {
    const message = this.#hold;
    return message === undefined
      ? this.#failure.findings
      : [{ reason: "SwitchoverBlocked", message }];
  }

  /** The answer to the operator's question whether this primary can be restarted. */
  get switchover(): "clear" | "unchecked" {
    return this.#isRestartNext && this.#isClear ? "clear" : "unchecked";
  }

  look({ findings, local }: TaskView): void {
    const { actor, drainer, observer } = this.#options;
    // The switchover has begun, and makes its own checks.
    if (drainer.draining || actor.running?.type === "set-primary") return;
    const facts = observer.light(local, actor.history);
    const { paused, switchover } = facts.cluster ?? {};
    const schemasDiffer = switchover?.schemasDiffer === true ||
      findings.some(({ reason }) => reason === "SchemasDiffer");
    this.#isRestartNext = switchover?.restartNext === facts.self.pod;
    const [primary] = local.server === "up" ? primariesOf(local.member) : [];
    const target = local.server === "up" && !paused ? this.#targetOf(facts, local) : undefined;
    if (primary === undefined || target === undefined) this.#forget(undefined);
    else if (schemasDiffer) this.#forget(SCHEMAS_DIFFER);
    else this.#check(primary, target);
    actor.holdSwitchover(schemasDiffer || this.#hold !== undefined);
  }

  #targetOf(facts: Facts, local: UpView): ViewMember | undefined {
    const to = wantedSwitchover(facts, local);
    if (to === undefined) {
      return this.#isRestartNext && isPrimary(local.member) ? candidatesOf(local)[0] : undefined;
    }
    if (isForced(facts, to)) return undefined;
    return local.member.members.find((row) => addressOf(row) === to);
  }

  #forget(hold: string | undefined): void {
    this.#wanted?.blockers.close();
    this.#wanted = undefined;
    this.#hold = hold;
    this.#isClear = false;
    this.#failure.succeeded();
  }

  #check(primary: ViewMember, target: ViewMember): void {
    if (this.#wanted?.key !== primary.uuid) {
      this.#forget(undefined);
      this.#wanted = { key: primary.uuid, blockers: new Blockers(this.#options, primary) };
    }
    const wanted = this.#wanted;
    this.#rounds.begin(async () => {
      const result = await wanted.blockers.findHold(target)
        .then((hold) => ({ hold }), (error: unknown) => ({ error }));
      if (wanted !== this.#wanted) return 0;
      this.#hold = "hold" in result ? result.hold : undefined;
      this.#isClear = "hold" in result && result.hold === undefined;
      if ("hold" in result) this.#failure.succeeded();
      else this.#failure.failed(result.error);
      return EVERY_MS;
    });
  }
}
