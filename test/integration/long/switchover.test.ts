// More reasons for which a switchover waits: locks on either member, and the check before a
// restart.

import t from "tap";
import {
  FORCE_SWITCHOVER_ANNOTATION,
  NEXT_POD_TO_RESTART_ANNOTATION,
} from "../../../src/api/labels.ts";
import { safety } from "../../safety.ts";
import { HEAL_MS } from "../agent-cluster.ts";
import { STATEMENTS, SwitchoverStage } from "../agent-switchover.ts";
import { waitFor } from "../operator-world.ts";

t.setTimeout(800_000);

t.test("blocked switchovers", async (t) => {
  const stage = await SwitchoverStage.start(t, 15_221);

  await t.test("a request waits for locks on either member, and force ends them", async (t) => {
    const primary = await stage.primary();
    const next = stage.after(primary);
    const lock = await stage.run(next, "LOCK TABLES app.t READ");
    await stage.request(next);
    await stage.untilFinding(primary, "SwitchoverBlocked", `LOCK TABLES) on ${next.pod}`);
    const running = await stage.run(primary, STATEMENTS["LOCK TABLES"]);
    await stage.untilFinding(primary, "SwitchoverBlocked", `connection ${running.id} `);
    await stage.annotate({ [FORCE_SWITCHOVER_ANNOTATION]: next.pod });
    await stage.untilPrimary(next);
    await waitFor(
      "both locks are ended",
      HEAL_MS,
      () => Promise.resolve(running.isOver() && lock.isOver() || "not yet"),
    );
    t.equal(await stage.primary(), next);
    await stage.annotate({ [FORCE_SWITCHOVER_ANNOTATION]: null });
    await stage.settle();
  });

  await t.test("the primary reports whether it can be restarted", async (t) => {
    const primary = await stage.primary();
    const { id } = await stage.run(primary, STATEMENTS["LOCK TABLES"]);
    // The operator would withdraw the question, because it has no restart to make.
    await stage.operator.stop();
    await stage.annotate({ [NEXT_POD_TO_RESTART_ANNOTATION]: primary.pod });
    await stage.untilFinding(primary, "SwitchoverBlocked", `connection ${id} `);
    t.match(await stage.reportOf(primary), { switchover: "unchecked" });
    await primary.sql(`KILL ${id}`);
    await waitFor("the report says clear", HEAL_MS, async () => {
      const report = await stage.reportOf(primary);
      return report?.switchover === "clear" || JSON.stringify(report?.findings);
    });
  });

  t.strictSame(await stage.lostRows(), [], safety("no acknowledged row is missing"));
});
