// Every check of MySQL versions, with each form of version. A row has one result for each of VERSIONS.

import t from "tap";
import { areInterchangeableVersions } from "../../../../src/agent/act/switchover/redirect.ts";
import { parseClusterSpec } from "../../../../src/api/cluster/cluster.ts";
import { compareVersions, parseVersion } from "../../../../src/api/cluster/version.ts";
import { describeIssues } from "../../../../src/api/parse-spec.ts";
import { describeWhyServerCannotOpenBackup } from "../../../../src/backup/preflight.ts";
import { describeIgnoredMysqldSettings } from "../../../../src/controllers/cluster/model/server-settings.ts";
import {
  describeAllowedVersions,
  whyVersionChangeRefused,
} from "../../../../src/controllers/cluster/operations/upgrade-mysql.ts";
import { planCluster } from "../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../src/controllers/cluster/status/status.ts";
import { decideSourceCopy } from "../../../../src/migration/obstacles.ts";
import { hasSqlLayerForeignKeys } from "../../../../src/mysql/config/foreign-keys.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  NOW,
  OPTIONS,
} from "../../controllers/cluster/builders.ts";
import { facts, runs, set } from "../../migration/builders.ts";

const VERSIONS = ["9.7.4", "9.7.4.1", "9.7.4-2", "8.4.13.1", "26.10.0.1"];
const OK = undefined;
const UNSUPPORTED = /this version of MySQL is not supported/;
const DOWNGRADE = /a downgrade is not possible/;
const TOO_NEW = /26\.10\.0, which is too new/;

function admit(version: string): string | undefined {
  const parsed = parseClusterSpec({ version });
  return parsed.ok ? OK : describeIssues(parsed.issues);
}

function compare(a: string, b: string): number | undefined {
  const [left, right] = [parseVersion(a), parseVersion(b)];
  return left && right && Math.sign(compareVersions(left, right));
}

const restore = (serverVersion: string, version: string): string | undefined =>
  describeWhyServerCannotOpenBackup({ serverVersion }, { version, optionFile: "" });

function migrate(source: string, target: string, method: "Clone" | "Dump"): string | undefined {
  const given = facts(set({ version: source }), { ...runs(target), from: { method } });
  return decideSourceCopy(given).obstacles[0];
}

function readsSeriesGroup(version: string): boolean {
  const userText = "[mysqld-9.7]\nserver_id=1\n";
  const snapshot = aSnapshot({ cluster: aCluster({ version }), userText });
  return describeIgnoredMysqldSettings(snapshot).some((one) => one.includes("server_id"));
}

const [SKIPS, OLDER] = [/upgrade to 8\.4 first/, /cannot open data of/];
const [FOLLOW, CLONE] = [/cannot follow MySQL 9\.7\.4\./, /cannot clone MySQL 8\.4\.13\./];
const SKIPPED = /cannot skip a series/;
const CHECKS: Record<string, readonly [(version: string) => unknown, readonly unknown[]]> = {
  "admission": [admit, [OK, OK, OK, OK, UNSUPPORTED]],
  "the order against 9.7.4.1": [(v) => compare(v, "9.7.4.1"), [-1, 0, -1, -1, 1]],
  "the order against 9.7.4.0": [(v) => compare(v, "9.7.4.0"), [0, 1, 1, -1, 1]],
  "a change from 9.7.4.1": [
    (v) => whyVersionChangeRefused(v, ["9.7.4.1"]),
    [OK, OK, OK, OLDER, UNSUPPORTED],
  ],
  "a change from 8.0.45": [
    (v) => whyVersionChangeRefused(v, ["8.0.45"]),
    [SKIPS, SKIPS, SKIPS, OK, UNSUPPORTED],
  ],
  "a change from 8.4.13.1 with an obstacle": [
    (v) => whyVersionChangeRefused(v, ["8.4.13.1"], ["a plugin"]),
    [/a plugin/, /a plugin/, /a plugin/, OK, UNSUPPORTED],
  ],
  "a change to 8.4.13": [
    (v) => whyVersionChangeRefused("8.4.13", [v]),
    [OLDER, OLDER, OLDER, OK, OLDER],
  ],
  "the offer of an upgrade": [
    (v) => describeAllowedVersions(v),
    ["another 9.7", "another 9.7", "another 9.7", "another 8.4 or 9.7", "another 26.10"],
  ],
  "a restore of a 9.7.4 backup": [(v) => restore("9.7.4-2", v), [OK, OK, OK, DOWNGRADE, OK]],
  "a restore of an 8.0 backup": [(v) => restore("8.0.45", v), [
    SKIPPED,
    SKIPPED,
    SKIPPED,
    OK,
    SKIPPED,
  ]],
  "a restore to 8.4.13.1": [
    (v) => restore(v, "8.4.13.1"),
    [DOWNGRADE, DOWNGRADE, DOWNGRADE, OK, DOWNGRADE],
  ],
  "a dump to 9.7.4.1": [(v) => migrate(v, "9.7.4.1", "Dump"), [OK, OK, OK, OK, TOO_NEW]],
  "a dump to 8.4.13.1": [
    (v) => migrate(v, "8.4.13.1", "Dump"),
    [FOLLOW, FOLLOW, FOLLOW, OK, TOO_NEW],
  ],
  "a clone to 9.7.4.1": [(v) => migrate(v, "9.7.4.1", "Clone"), [OK, OK, OK, CLONE, TOO_NEW]],
  "a switchover from 9.7.4": [
    (v) => areInterchangeableVersions(v, "9.7.4"),
    [true, true, true, false, false],
  ],
  "the foreign keys' default": [hasSqlLayerForeignKeys, [true, true, true, false, true]],
  "the option group of 9.7": [readsSeriesGroup, [true, true, true, false, false]],
};

for (const [name, [check, expected]] of Object.entries(CHECKS)) {
  t.test(name, async (t) => {
    VERSIONS.forEach((version, index) => {
      const result = expected[index];
      if (result instanceof RegExp) t.match(String(check(version)), result, version);
      else t.equal(check(version), result, version);
    });
  });
}

t.test("the status shows the update number", async (t) => {
  const rows: [server: string, updates: (number | undefined)[], shown: string, first: string][] = [
    ["9.7.4", [1, 1], "9.7.4.1", "9.7.4.1"],
    ["9.7.4-2", [1, 1], "9.7.4.1-2", "9.7.4.1-2"],
    ["9.7.4-2", [0, 0], "9.7.4-2", "9.7.4-2"],
    ["8.4.2", [undefined, undefined], "8.4.2", "8.4.2"],
    ["8.4.13", [1, 0], "mixed", "8.4.13.1"],
  ];
  for (const [serverVersion, updates, shown, first] of rows) {
    const pods = updates.map((serverUpdate, ordinal) =>
      anOnlinePod(ordinal, 2, { serverVersion, serverUpdate })
    );
    const snapshot = aSnapshot({ cluster: aCluster({ members: 2 }, bootstrapped()), pods });
    const plan = planCluster(snapshot, OPTIONS);
    const { instances, version } = deriveClusterStatus({ snapshot, plan, now: NOW });
    t.strictSame([version, instances?.[0]?.version], [shown, first]);
  }
});
