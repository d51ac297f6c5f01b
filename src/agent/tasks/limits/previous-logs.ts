// Limits the binary logs in the data that a Restore has replaced to the logs' usual share of the
// volume. Those that were kept for applications belong to a history that has ended, and would
// otherwise leave the restored data no room.

import { readdir, readFile, rm, stat } from "node:fs/promises";
import { basename } from "node:path";
import { ignoreNotFound } from "../../../base/errors.ts";
import { computeBinlogSpaceLimits } from "../../../mysql/binlog/retention.ts";
import { replaceFile } from "../../init/files.ts";
import type { LocalServerObserver } from "../../observe/local.ts";
import type { DataVolumeFiles } from "../../observe/volume.ts";
import type { Task, TaskDeclaration } from "../task.ts";
import type { MemoryAndVolumeLimitsObserver } from "./granted-resources.ts";
import { readUserRetentionSetting } from "./log-purger.ts";

type PreviousLogOptions = {
  readonly local: Pick<LocalServerObserver, "withSession">;
  readonly resources: Pick<MemoryAndVolumeLimitsObserver, "current">;
  readonly volume: Pick<DataVolumeFiles, "space">;
  readonly volumeDirectory: string;
  readonly readMyCnf: () => Promise<string>;
};

export class PreviousLogPurger implements Task {
  static readonly declaration: TaskDeclaration = {
    name: "previous-log-purge",
    runsOn: "server",
    whilePaused: "skip",
    writes: ["the oldest binary logs in the data that a Restore has replaced"],
    intervalMs: 60_000,
    activity: "purging the binary logs of the previous data",
    testedBy: "unit/agent/tasks/limits/previous-logs.test.ts",
  };
  readonly #options: PreviousLogOptions;

  constructor(options: PreviousLogOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { local, readMyCnf, resources, volume, volumeDirectory } = this.#options;
    const folders = (await readdir(volumeDirectory)).filter((one) => /^data\.before-/.test(one));
    for (const folder of folders.map((name) => `${volumeDirectory}/${name}`)) {
      const capacity = Math.min((await volume.space()).total, resources.current.volumeBytes);
      const index = `${folder}/binlog.index`;
      const lines = (await readFile(index, "utf8").catch(ignoreNotFound))?.match(/.+\n/g) ?? [];
      const files = lines.map((line) => `${folder}/${basename(line.trim())}`);
      const excess = await countExcessLogs(files, computeBinlogSpaceLimits(capacity).share);
      if (excess === 0) continue;
      const myCnf = await readMyCnf();
      if (await local.withSession((session) => readUserRetentionSetting(session, myCnf))) return;
      for (const file of files.slice(0, excess)) await rm(file, { force: true });
      await replaceFile(index, lines.slice(excess).join(""), 0o640, { flush: true });
    }
  }
}

/** The newest log always stays. A missing log counts, because an interrupted purge leaves some. */
async function countExcessLogs(files: readonly string[], share: number): Promise<number> {
  let total = 0;
  for (let at = files.length - 1; at >= 0; at--) {
    total += (await stat(files[at] ?? "").catch(ignoreNotFound))?.size ?? Infinity;
    if (total > share) return Math.min(at + 1, files.length - 1);
  }
  return 0;
}
