// `kubectl mysql` refuses at once what the operator would never answer.

import t from "tap";
import { PLUGIN_COMMANDS } from "../../../src/plugin/commands.ts";
import { type Kubectl, KubectlError } from "../../../src/plugin/kubectl.ts";

const loadUndoJobs = () => import("../../../src/controllers/undo/jobs.ts");
const metadata = { name: "main" };
const backupTemplate = { cluster: metadata, executor: { mysqldump: {} } };

/** Without `disabledFeatures`, the user may not read the Cluster. */
async function run(command: string, disabledFeatures?: string[], options = {}) {
  const kubectl = {
    get(kind: string): object {
      if (["events", "pods", "leases"].includes(kind)) return { items: [] };
      if (kind.includes("schedules")) return { items: [{ metadata, spec: { backupTemplate } }] };
      if (disabledFeatures === undefined) throw new KubectlError("forbidden");
      return { metadata, spec: { archive: {} }, status: { disabledFeatures } };
    },
    run: () => JSON.stringify({ metadata }),
  } as unknown as Kubectl;
  const names = ["main", "2026-01-02T03:04:05Z"];
  return await PLUGIN_COMMANDS[command]?.run(kubectl, names, { ...options, loadUndoJobs });
}

t.test("undo and backup now name the features to add", async (t) => {
  await t.rejects(run("undo", ["archive"]), /"archive" is off: add archive to/);
  await t.rejects(run("undo", ["backups", "archive"]), /add backups and archive to/);
  await t.rejects(run("backup now", ["backups", "dumps"]), /"backups" is off/);
  await t.rejects(run("backup now", ["dumps"]), /"dumps" is off/);
});

t.test("backup now needs no other feature, and no permission on the Cluster", async (t) => {
  t.match(await run("backup now", ["archive"]), { text: "Backup created" });
  t.match(await run("backup now"), { text: "Backup created" });
});

t.test("verify is undecided, and refuses a choice", async (t) => {
  const text = /"verify" is off/;
  t.match(await run("verify", ["verify"]), { text, code: 3 });
  t.match(await run("verify", ["verify"], { keep: "main-0" }), { text, code: 1 });
});

t.test("status lists the features that are off", async (t) => {
  t.match(await run("status", ["backups", "verify"]), { text: "are off: backups, verify" });
  t.notMatch(await run("status", []), { text: "are off" });
});
