// Warns if the members run on different processor architectures, between which MySQL refuses to
// clone. The primary's agent asks each member once after every change of the group's membership.

import type { Finding } from "../../../api/agent/findings.ts";
import type { Session } from "../../../mysql/session.ts";
import type { ContextFields } from "../../context.ts";
import { addressOf } from "../../decide/facts.ts";
import { withPeerSession } from "../../observe/peers.ts";
import { podNameOfMember } from "../../settings.ts";
import {
  isLostConnection,
  type ServerView,
  type Task,
  type TaskDeclaration,
  type TaskView,
} from "../task.ts";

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
  static readonly declaration: TaskDeclaration = {
    name: "architectures",
    runsOn: "primary",
    whilePaused: "skip",
    writes: [],
    intervalMs: Infinity,
    retryMs: 60_000,
    activity: "comparing the members' processor architectures",
  };
  findings: readonly Finding[] = [];
  readonly #options: ArchitectureOptions;

  constructor(options: ArchitectureOptions) {
    this.#options = options;
  }

  readonly isExpected = isLostConnection;

  rerunKey({ local }: ServerView): string {
    return local.member.viewId;
  }

  async run({ local }: ServerView): Promise<void> {
    const found = await Promise.all(local.member.members.map(async (member) => ({
      name: podNameOfMember(this.#options.identity, member) ?? member.host,
      architecture: await withPeerSession(addressOf(member), this.#options, readArchitecture),
    })));
    this.findings = mixedArchitectureWarnings(found);
  }

  observe({ actsForGroup }: TaskView): void {
    if (!actsForGroup) this.findings = [];
  }
}

async function readArchitecture(session: Session): Promise<string> {
  const [row] = await session.query("SELECT @@version_compile_machine machine");
  return String(row?.machine);
}
