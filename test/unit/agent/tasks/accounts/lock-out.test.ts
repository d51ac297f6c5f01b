import t from "tap";
import { LockOutRecovery } from "../../../../../src/agent/tasks/accounts/lock-out.ts";
import * as a from "../../builders.ts";

t.test("no restart is offered to a group that could not reboot", async (t) => {
  for (
    const [reason, action] of [
      ["AccountsDamaged", "RestartMembers"],
      ["MetadataDamaged", undefined],
    ]
  ) {
    const task = new LockOutRecovery({ accounts: { isLockedOut: true } } as never);
    task.observe({ cluster: a.cluster(), findings: [{ reason }] } as never);
    t.equal(task.report.lockOutPlan?.action, action);
  }
});
