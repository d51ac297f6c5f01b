// Warns if the members run on different processor architectures, between which MySQL refuses to
// clone. The primary's agent asks each member once after every change of the group's membership.

import type { Finding } from "../../../api/agent/findings.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { addressOf } from "../../decide/facts.ts";
import { withPeerSession } from "../../observe/peers.ts";
import { podNameOfMember } from "../../settings.ts";
import type { Task, TaskInput, TaskScheduler } from "../task.ts";

type ArchitectureOptions = ContextFields<"identity" | "login" | "open" | "clock">;
type MemberArchitecture = { readonly name: string; readonly architecture: string };

/** Pure: returns a warning unless all members have the same architecture. */
export function mixedArchitectureWarnings(members: readonly MemberArchitecture[]): Finding[] {
  const groups = [...Map.groupBy(members, ({ architecture }) => architecture)];
  if (groups.length < 2) return [];
  const list = groups.map(([architecture, alike]) =>
    `${alike.map(({ name }) => name).join(", ")} on ${architecture}`
  );
  const message = `the members run on different processor architectures (${list.join("; ")}). ` +
    "MySQL cannot clone between them, so a backup or a new member can fail. " +
    "Set kubernetes.io/arch in spec.nodeSelector";
  return [{ reason: "MixedArchitectures", message }];
}

export class ArchitectureObserver implements Task {
  readonly name = "architectures";
  readonly retryMs = 60_000;
  findings: readonly Finding[] = [];
  readonly #options: ArchitectureOptions;
  #checkedView: string | undefined;

  constructor(options: ArchitectureOptions) {
    this.#options = options;
  }

  poll({ actsForGroup, local }: TaskInput, scheduler: TaskScheduler): void {
    if (!actsForGroup || local.server !== "up") {
      this.findings = [];
      this.#checkedView = undefined;
      return;
    }
    const { members, viewId } = local.member;
    if (viewId === this.#checkedView) return;
    scheduler.startIfDue(async () => {
      const found = await Promise.all(members.map(async (member) => ({
        name: podNameOfMember(this.#options.identity, member) ?? member.host,
        architecture: await withPeerSession(addressOf(member), this.#options, readArchitecture),
      })));
      this.findings = mixedArchitectureWarnings(found);
      this.#checkedView = viewId;
      return 0;
    });
  }
}

async function readArchitecture(session: Session): Promise<string> {
  const [row] = await session.query("SELECT @@version_compile_machine machine");
  return String(row?.machine);
}
