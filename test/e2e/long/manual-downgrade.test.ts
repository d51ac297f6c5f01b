// The operator of release 0.5.0 removes the base of a differential backup, unless the manual's step
// was taken. Both operators run in this process, on an API server of their own without nodes.

import { copyFileSync, existsSync, writeFileSync } from "node:fs";
import t from "tap";
import { kubernetesBinaries } from "../../../fixtures/apiserver/binaries.ts";
import { BASE_ANNOTATION } from "../../../src/api/backup/base.ts";
import { backups, backupSchedules } from "../../../src/api/group.ts";
import { jobs, statefulSets } from "../../../src/api/kinds.ts";
import { SCHEDULE_LABEL } from "../../../src/api/labels.ts";
import { formatTime, systemClock as clock } from "../../../src/base/clock.ts";
import { createAbortError } from "../../../src/base/errors.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { LIMIT, waitFor, World } from "../../integration/operator-world.ts";
import { unpackReleasedSource } from "../../releases.ts";
import { safety } from "../../safety.ts";
import { BackupFixture, ROOT } from "../../unit/backup/backup-fixture.ts";
import { scriptOf, shell } from "../manual.ts";

t.setTimeout(600_000);
const apiVersion = "mysql.oracle.com/v1alpha1";
const spec = { cluster: { name: "main" }, storageProvider: { s3: { bucket: "b" } } };

t.test("a downgrade keeps the base of a differential only with the manual's step", async (t) => {
  const folder = t.testdir();
  const world = await World.start(t);
  const { client } = world;
  const namespace = await world.namespace("db");
  await world.create(namespace, {
    volumeClaimTemplate: { spec: { resources: { requests: { storage: "1Gi" } } } },
  });
  const creator = world.operator(t);
  await waitFor(
    "a StatefulSet",
    60_000,
    async () => (await world.list(statefulSets, namespace)).length > 0 || "none",
  );
  await creator.stop();
  await world.pretendBootstrapped(namespace, Date.now() - 3_600_000);
  for (const name of ["nightly", "careless"]) {
    const path = (kind: string): string => `${ROOT}/backups/${name}-${kind}`;
    for (const [age, kind] of ["differential", "full"].entries()) {
      const base = kind === "full" ? undefined : `${path("full")}-1`;
      const metadata = {
        ...{ namespace, name: `${name}-${kind}`, labels: { [SCHEDULE_LABEL]: name } },
        annotations: base ? { [BASE_ANNOTATION]: base } : {},
      };
      const time = formatTime(Date.now() - age * 60_000);
      const complete = { type: "Complete", status: "True", reason: "Stored", message: "" };
      const status = {
        ...{
          base,
          path: path(kind),
          outcome: { location: `${path(kind)}-1` },
          timeCompleted: time,
        },
        conditions: [{ ...complete, lastTransitionTime: time }],
      };
      await client.of(backups).create({ apiVersion, kind: "Backup", metadata, spec }, LIMIT);
      await client.of(backups).patch(metadata, { body: { status }, subresource: "status" }, LIMIT);
    }
    const schedule = {
      schedule: "@daily",
      suspend: true,
      fullEvery: "7d",
      retention: { keepLast: 1 },
    };
    await client.of(backupSchedules).create({
      ...{ apiVersion, kind: "BackupSchedule", metadata: { namespace, name } },
      spec: { ...schedule, backupTemplate: spec },
    }, LIMIT);
  }
  /** An operator creates its Jobs before it writes the status. */
  const listRemovals = async (): Promise<string[]> => {
    await waitFor("retention to run for both schedules", 60_000, async () => {
      const pending = (await world.list(backupSchedules, namespace)).filter((
        { metadata, status },
      ) =>
        status?.observedGeneration !== metadata.generation ||
        !status?.conditions?.some(({ status, type }) => type === "Pruned" && status === "True")
      );
      return pending.length === 0 || JSON.stringify(pending.map(({ status }) => status));
    });
    return (await world.list(jobs, namespace)).map(({ metadata }) => metadata.name);
  };
  const current = world.operator(t);
  t.strictSame(await listRemovals(), [], safety("this release keeps both bases"));
  await current.stop();

  const env = { KUBECONFIG: `${folder}/kubeconfig` };
  copyFileSync(world.server.kubeconfig, env.KUBECONFIG);
  const script = [
    `kubectl() { "${kubernetesBinaries().kubectl}" --namespace ${namespace} "$@"; }`,
    scriptOf("deploy/docs/upgrade.md#protect-differential-backups"),
    // The older CRD drops the field.
    `kubectl patch mysqlbackupschedule careless --type merge -p '{"spec":{"fullEvery":null}}'`,
  ];
  t.match(await shell(script.join("\n"), { env }), /patched\n.* labeled\n.* labeled\n/);

  unpackReleasedSource("0.5.0", `${folder}/old`);
  const { runOperator } = await import(`${folder}/old/src/commands/operator/run.ts`);
  const stopping = new AbortController();
  const ended = runOperator(
    world.config(["--hostname=old"]),
    { log, clock, env: {} },
    stopping.signal,
  );
  const removals = await listRemovals().finally(() => stopping.abort(createAbortError("SIGTERM")));
  await ended;
  t.match(removals.join(), /^careless-full-[^,]*$/, safety("only the unprotected base is removed"));

  const fixture = new BackupFixture(folder);
  writeFileSync(`${fixture.source}/t.ibd`, "rows");
  const base = await fixture.store("a");
  await fixture.store("b", base);
  const { removeBackup } = await import(`${folder}/old/src/backup/remove.ts`);
  await removeBackup({ ...fixture.access, path: `${ROOT}/backups/a`, clock, log, env: {} }, LIMIT);
  t.notOk(
    existsSync(`${folder}/storage/${base.folder}/manifest.json`),
    "its Job has no guard either",
  );
});
