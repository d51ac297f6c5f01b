// What an application's team does: Users, imports and sidecars. Like those of daily-use.ts, these
// operations leave the generator's model as it is.

import { gzipSync } from "node:zlib";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ACKNOWLEDGE_DROP_ANNOTATION } from "../../../src/api/labels.ts";
import {
  credentialsOf,
  databaseManifest,
  grant,
  untilEveryMember,
  untilPasswordIsSet,
  untilReason,
  userManifest,
} from "../applications.ts";
import { getCluster, primaryOf, sql } from "../database.ts";
import { SERVER, untilApplied } from "../day-two.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { runPlugin } from "../run-plugin.ts";
import { waitFor } from "../wait.ts";
import { type History, STEP_TIMEOUT_MS } from "./history.ts";
import type { Operation } from "./operations.ts";

/** Loaded as it is, this dump would stay on the primary, or put a gap into the archive. */
const DUMP = `SET @@SESSION.SQL_LOG_BIN= 0;
SET @@GLOBAL.GTID_PURGED='3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5';
CREATE DATABASE imported;
USE imported;
CREATE TABLE keyless (n INT) ENGINE=MyISAM;
INSERT INTO keyless VALUES (1),(2),(2);
`;

export const APPLICATIONS = {
  "user created and rotated": { weight: () => 4, seconds: 20, run: createAndRotateUser },
  "import": { weight: () => 2, seconds: 8, run: importDump },
  "sidecar added": { weight: () => 1, seconds: 70, run: addSidecar },
} satisfies Record<string, Operation>;

/** The User must then work after every later step, even after a restore to before its creation. */
async function createAndRotateUser(history: History): Promise<void> {
  const { database } = history;
  const check = async (): Promise<void> => {
    if (history.wasRestored) await acknowledgeRemovedDatabase(history);
    await untilReason(database, "mysqlusers/tenant");
    await untilPasswordIsSet(database, "tenant");
    const login = await credentialsOf(database, "tenant");
    await untilEveryMember(database, login, "SHOW DATABASES LIKE 'tenant'", /^tenant$/);
  };
  await apply(
    databaseManifest(database, "tenant"),
    userManifest(database, "tenant", grant("tenant", "Owner")),
  );
  await check();
  await kubectl(["-n", database.namespace, "delete", "secret", "tenant-connection"]);
  history.lastingChecks.push(check);
}

/** A restore to before the Database's creation removes it, which must be reported. */
async function acknowledgeRemovedDatabase({ database }: History): Promise<void> {
  const object = ["-n", database.namespace, "mysqldatabases/tenant"];
  await waitFor("the database, or the report of its removal", STEP_TIMEOUT_MS, async () => {
    const droppedAt = await kubectl(["get", ...object, "-o", "jsonpath={.status.droppedAt}"]);
    if (droppedAt) {
      await kubectl([
        "annotate",
        "--overwrite",
        ...object,
        `${ACKNOWLEDGE_DROP_ANNOTATION}=${droppedAt}`,
      ]);
    }
    const [name] = await sql(database, await primaryOf(database), "SHOW DATABASES LIKE 'tenant'");
    return name === "tenant" || "it is missing";
  });
}

async function importDump({ database, pods }: History): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "history-"));
  try {
    const file = join(folder, "dump.sql.gz");
    await writeFile(file, gzipSync(DUMP));
    const args = ["import", database.name, file];
    const { status, stderr } = await runPlugin(database.namespace, args, {
      limitMs: STEP_TIMEOUT_MS,
    });
    if (status !== 0) throw new Error(`the import failed: ${stderr}`);
  } finally {
    await rm(folder, { recursive: true });
  }
  for (const pod of pods) {
    const [sum] = await sql(database, pod, "SELECT SUM(n) FROM imported.keyless");
    if (sum !== "5") throw new Error(`the imported rows add up to ${sum} on ${pod}`);
  }
}

/** A rolling restart. Later members and Jobs must cope with the sidecar. */
async function addSidecar(history: History): Promise<void> {
  const { database } = history;
  const image = `${SERVER}:${(await getCluster(database)).spec["version"]}`;
  const command = ["/bin/sh", "-c", "trap exit TERM; while sleep 1; do :; done"];
  await history.waitForEventRecord();
  await patchSpec(database, { sidecars: [{ name: "side", image, command }] });
  await untilApplied(database, STEP_TIMEOUT_MS);
}
