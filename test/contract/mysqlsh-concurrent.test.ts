// Replays series P (concurrent calls, forced removal) and V (a Shell that is killed during a clone,
// and the state that it leaves) against the stand-in.
import { rm } from "node:fs/promises";
import t from "tap";
import { USED } from "./mysqlsh-cases.ts";
import { standInOnly } from "./mysqlsh-program.ts";
import { openStage, type ReplayOptions, type Stage, X_PROTOCOL } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

await t.test(
  "transcripts P and V: concurrent and killed calls",
  standInOnly("its delays"),
  async (t) => {
    const stage = await openStage(t, 10_060);
    await stage.formCluster([4101, 4102, 4103]);
    await stage.start(4104);
    const [background, ...rest] = USED.concurrent;
    // The window in which P02 to P06 were recorded: accounts are changed, the joiner not yet started.
    const held = await stage.file("held", "");
    const clone = stage.replay(t, background!, { env: { MYSQLSH_FAULTS: `delay-start=${held}` } });
    await stage.eventuallyUses(4102, "mysql_innodb_cluster_3004");
    const states: Record<string, () => Promise<unknown>> = {
      P07: async () => {
        await rm(held);
        await clone;
      },
      P08: async () => {
        await stage.eventuallyRegistered(4104);
        await stage.manualStart(4104);
        await stage.server(4104).kill();
      },
      P09: () => stage.eventually(4101, "MEMBER_STATE = 'UNREACHABLE'"),
      P10: async () => {
        await stage.server(4104).start();
        await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 3, "= 3");
      },
      V01: () => receiver(stage),
      V02: () => stage.server(4104).kill(),
      V04: async () => {
        await stage.eventually(4101, "MEMBER_STATE = 'ONLINE'", 3, "= 3");
        await stage.server(4104).start();
        for (const port of [4101, 4104]) await stage.eventually(port, "MEMBER_STATE = 'ONLINE'", 4);
      },
    };
    const options: Record<string, () => ReplayOptions> = {
      V01: () => ({
        prefix: true,
        killWhen: stage.eventually(4101, "MEMBER_STATE = 'RECOVERING'"),
      }),
    };
    for (const name of rest) {
      const id = name.split("-")[0]!;
      await states[id]?.();
      const end = id === "V02" ? await stage.resets(4104) : undefined;
      await stage.replay(t, name, options[id]?.());
      await end?.();
    }
    t.strictSame(stage.replayed.sort(), [...USED.concurrent].sort());
  },
);

/** V01: an empty server, and members whose binary logs begin too late for it. */
async function receiver(stage: Stage): Promise<void> {
  await stage.start(4104, { options: X_PROTOCOL });
  await stage.purge([4101, 4102, 4103]);
}
