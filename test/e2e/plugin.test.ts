// `kubectl mysql` on a running Cluster, as an on-call engineer uses it, and as a user without
// permissions.

import t from "tap";
import { getCluster } from "./database.ts";
import { apply, kubectl, type RunOptions } from "./kubectl.ts";
import { runPlugin } from "./run-plugin.ts";
import { standingCluster } from "./shared-cluster.ts";
import { createSharedClaim } from "./shared-volume.ts";
import { waitFor } from "./wait.ts";

t.test("kubectl mysql shows status, connects, switches over, backs up and prints logs", async (t) => {
  const database = await standingCluster(t);
  const { name, namespace } = database;
  const plugin = (args: readonly string[], options: RunOptions = {}) =>
    runPlugin(namespace, args, options);
  const primary = (await getCluster(database)).status?.primary ?? "";
  const next = primary === "main-1" ? "main-2" : "main-1";

  const status = await plugin(["status", name]);
  t.match(status.stdout, /^standing\/main: Writes work\. No action needed\.\n\nMEMBER .* LAG /);
  t.match(status.stdout, new RegExp(`^${primary} +Online +primary +9\\S+ +\\d+ s`, "m"));
  t.notMatch(status.stdout, /not shown/);

  const input = "SELECT CONCAT('I am ', @@hostname, ' ', @@super_read_only) ''";
  t.match((await plugin(["connect", name], { input })).stdout, `I am ${primary} 0`);
  t.match((await plugin(["connect", name, "--replica"], { input })).stdout, /I am main-\d 1/);
  t.match(
    (await plugin(["connect", name], { input: "SELECT HEX(CONVERT('ü' USING utf8mb4)) ''" }))
      .stdout,
    /^C3BC$/m,
  );
  t.match(await plugin(["connect", name, "sys", "-e", "SELECT DATABASE()", "--", "-N"]), {
    status: 0,
    stdout: /^sys$/m,
  });
  t.equal(
    JSON.parse((await plugin(["status", name, "-o", "json"])).stdout).status.primary,
    primary,
  );
  t.match((await plugin(["version"])).stdout, /^Member main-0: MySQL \d\S+, agent \d/m);
  const left = ["exec", primary, "-c", "mysql", "--", "sh", "-c", "ls /run/mysql-operator"];
  t.notMatch(
    await kubectl(["-n", namespace, ...left]),
    /login/,
    "no login file is left in the Pod",
  );

  t.match(await plugin(["connect", name, "-e", "SELECT 7 a\\G"]), { status: 0, stdout: /^a: 7$/m });
  t.match(await plugin(["connect", name], { input: "SELECT 7 a\\G" }), {
    status: 0,
    stdout: /^a: 7$/m,
  });

  t.match(await plugin(["primary", primary]), { status: 0, stdout: "is already the primary" });
  t.match(await plugin(["primary", next]), { status: 0, stdout: /switchover requested/ });
  await waitFor(`${next} as the primary`, 60_000, async () => {
    const { status } = await getCluster(database);
    return status?.primary === next || `it is ${status?.primary}`;
  });
  const slow = { limitMs: 200_000 };
  t.match(await plugin(["primary", primary, "--wait", "--timeout=3m"], slow), {
    status: 0,
    stdout: `${primary} is the primary`,
  });
  t.match((await plugin(["connect", name], { input })).stdout, `I am ${primary} 0`);

  t.match(await plugin(["plan", "approve", name, "x"]), {
    ...{ status: 1, stderr: "there is no plan x: no plan is awaiting approval" },
  });
  t.match(await plugin(["backup", "now", name]), {
    status: 1,
    stderr: /main has no BackupSchedule/,
  });
  const cluster = { name };
  const claimName = `plugin-${Date.now()}`;
  await apply({
    ...{ apiVersion: "mysql.oracle.com/v1alpha1", kind: "BackupSchedule" },
    metadata: { name: "nightly", namespace },
    spec: {
      ...{ schedule: "@daily", suspend: true },
      backupTemplate: { cluster, storageProvider: { persistentVolumeClaim: { claimName } } },
    },
  });
  const [, made = ""] = /mysqlbackup (\S+)/.exec((await plugin(["backup", "now", name])).stdout) ??
    [];
  t.match(made, /^main-/);
  await kubectl(["-n", namespace, "delete", `mysqlbackup/${made}`]);
  t.match(await plugin(["backup", "now", name, "--timeout=10s"]), {
    status: 1,
    stderr: RegExp(`within 10s:[^]*${claimName}`),
  });
  t.match((await plugin(["backup", "list"])).stdout, /^main-\w+ +(Waiting|Running) +physical/m);
  await kubectl(["-n", namespace, "delete", "mysqlbackups", "--all"]);
  await createSharedClaim(t, namespace, claimName);
  const backup = await plugin(
    ["backup", "now", name, "--wait", "--timeout=3m", "-o", "json"],
    slow,
  );
  t.equal(backup.status, 0, backup.stderr);
  const { location } = JSON.parse(backup.stdout).status.outcome;
  t.match(
    (await plugin(["backup", "list"])).stdout,
    RegExp(` Complete +physical .* ${location}\n\nRecovery window: none`),
  );
  await kubectl(["-n", namespace, "delete", "mysqlbackupschedules,mysqlbackups", "--all"]);
  await kubectl(["-n", namespace, "delete", "pvc", claimName, "--wait=false"]);

  t.match((await plugin(["logs", next])).stdout, /^\[pod\/main-\d\/agent\]/m);
  t.match(await plugin(["logs", next, "-p", "-c", "agent"]), {
    status: 1,
    stdout: /^$/,
    stderr: /previous/,
  });
  const merged = (await plugin(["logs", "--timestamps"])).stdout.trimEnd().split("\n");
  const times = merged.map((line) => Date.parse(line.split(" ")[1] ?? ""));
  t.ok(times.length > 30 && times.every((time, at) => time >= (times[at - 1] ?? 0)), "time order");
  t.match(await plugin(["status", name, "--as=nobody"]), {
    ...{ status: 1, stderr: /"nobody" cannot get resource "mysqlclusters"/ },
  });
  t.match(await plugin(["status"]), { status: 0, stdout: /^standing\/main: .*^MEMBER /ms });
  t.match(await plugin(["status", "-A"]), { status: 0, stdout: /^standing\/main: +Writes work/m });
  const tails = await plugin(["logs", name, "-c", "agent", "--tail=1"]);
  t.equal(tails.stdout.match(/^\[pod\/main-\d\/agent\]/gm)?.length, 3);

  t.match(await plugin(["stop", name, "-y", "--timeout=3m"], slow), {
    status: 0,
    stdout: "stopped",
  });
  t.match(
    (await plugin(["status"])).stdout,
    /^\S+ No writes, because it is stopped\. No action needed\./,
  );
  t.match(await plugin(["restart", name]), { status: 1, stderr: "it is stopped" });
  t.match(await plugin(["start", name, "--timeout=3m"], slow), {
    status: 0,
    stdout: "3 of 3 members are ONLINE",
  });
});
