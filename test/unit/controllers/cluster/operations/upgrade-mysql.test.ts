// MySQL's rules for changing a server's version, as far as a running group is concerned.

import t from "tap";
import {
  describeAllowedVersions,
  reportedServerVersions,
  upgradeObstacles,
  whyVersionChangeRefused,
} from "../../../../../src/controllers/cluster/operations/upgrade-mysql.ts";
import { aReport } from "../builders.ts";

type Row = readonly [running: string, wanted: string, why?: RegExp];

const rows: Row[] = [
  ["9.7.4", "9.7.5"],
  ["9.7.4", "9.7.4-2"],
  ["9.7.4", "9.7"],
  ["9.7.5", "9.7.4"],
  ["8.4.7", "8.4.3"],
  ["8.0.34", "8.0.45"],
  ["8.0.45", "8.0"],
  ["8.0.45", "8.0.34", /an 8\.0 group does not accept a member with an older MySQL version/],
  ["8.0.45", "8.4.7"],
  ["8.0.45", "8.4"],
  ["8.4.7", "9.7.4"],
  ["8.0.45", "9.7.4", /upgrade to 8\.4 first/],
  ["9.7.4", "8.4.7", /MySQL 8\.4 cannot open data of 9\.7/],
  ["8.4.7", "8.0.45", /MySQL 8\.0 cannot open data of 8\.4/],
  ["8.4.7 9.7.4", "9.7.5"],
  [
    "8.4.7 9.7.4",
    "8.4.7",
    /^the members run 8\.4\.7 and 9\.7\.4: MySQL 8\.4 cannot open data of 9\.7/,
  ],
  ["8.0.45 8.4.7", "9.7.4", /upgrade to 8\.4 first/],
  ["of a vendor", "9.7.4"],
];

for (const [running, wanted, why] of rows) {
  t.test(`a version change from ${running} to ${wanted} is ${why ? "refused" : "allowed"}`, (t) => {
    const versions = running.startsWith("of") ? [running] : running.split(" ");
    const said = whyVersionChangeRefused(wanted, versions);
    if (why === undefined) t.equal(said, undefined);
    else t.match(said, why);
    t.end();
  });
}

t.test("mysql_native_password accounts block the upgrade to 9.7", (t) => {
  const obstacles = ["accounts that log in with mysql_native_password"];
  t.match(
    whyVersionChangeRefused("9.7.4", ["8.4.7"], obstacles),
    /^the members run 8\.4\.7: accounts that/,
  );
  t.equal(
    whyVersionChangeRefused("8.4.7", ["8.0.45"], obstacles),
    undefined,
    "8.4 still supports them",
  );
  t.equal(
    whyVersionChangeRefused("8.4.7", ["8.0.45"], [...obstacles, "FLOAT columns"]),
    "the members run 8.0.45: FLOAT columns",
    "any other obstacle also blocks 8.4",
  );
  t.equal(whyVersionChangeRefused("9.7.5", ["9.7.4"], obstacles), undefined);
  t.end();
});

t.test("the members' versions are listed oldest first, and each series names its allowed targets", (t) => {
  const reports = ["9.7.10", "9.7.9", "9.7.10", undefined].map((serverVersion) => ({
    ...aReport(),
    serverVersion,
  }));
  t.strictSame(reportedServerVersions(reports), ["9.7.9", "9.7.10"]);
  t.equal(describeAllowedVersions("8.0.45"), "a newer 8.0 or 8.4");
  t.equal(describeAllowedVersions("8.4.7"), "another 8.4 or 9.7");
  t.equal(describeAllowedVersions("9.7.4"), "another 9.7");
  t.end();
});

t.test("the obstacles are unknown while no member is the primary", async (t) => {
  const [primary, secondary] = [
    aReport({ role: "primary" }),
    aReport({ role: "secondary" }),
  ];
  t.strictSame(upgradeObstacles([primary, secondary]), []);
  t.match(upgradeObstacles([secondary]), [/unknown until the group has a primary/]);
  t.strictSame(upgradeObstacles([], true), [], "a stopped Cluster can change its version");
  t.match(upgradeObstacles([]), [/unknown until/], "members that have yet to start");
});
