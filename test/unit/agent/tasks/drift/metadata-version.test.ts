// The warning about the version of the InnoDB Cluster metadata.

import t from "tap";
import { SCHEMA_VERSION } from "../../../../../fixtures/mysqlsh/adminapi/metadata-schema.ts";
import {
  describeMetadataVersion,
  MetadataVersionObserver,
} from "../../../../../src/agent/tasks/drift/metadata-version.ts";
import { SqlError } from "../../../../../src/mysql/session.ts";
import { FakeClock } from "../../../base/fake-clock.ts";
import * as a from "../../builders.ts";
import { findingsOf, pollTask } from "../../poll-task.ts";

t.test("each version but the tested one gets its remedy", async (t) => {
  const rows: [string, RegExp][] = [
    [SCHEMA_VERSION.join("."), /^none$/],
    ["2.2.0", /2\.2\.0 instead of 2\.4\.0.*run dba\.upgradeMetadata\(\)/],
    ["2.3.0", /later Shells may refuse/],
    ["2.4.1", /the Shell that wrote the metadata/],
    ["2.10.0", /the Shell that wrote the metadata/],
    ["3.0.0", /the Shell that wrote the metadata/],
    ["0.0.0", /has not finished.*run dba\.upgradeMetadata\(\)/],
  ];
  for (const [version, message] of rows) {
    t.match(describeMetadataVersion(version) ?? "none", message, version);
  }
});

t.test("the warning follows the server, and missing metadata is left to another check", async (t) => {
  const clock = new FakeClock();
  let version: string | undefined;
  const query = async () =>
    version ? [{ version }] : Promise.reject(new SqlError("", { errno: 1049 }));
  const withSession = (work: (session: object) => unknown) => work({ query });
  const task = new MetadataVersionObserver({ local: { withSession } } as never);
  const reasons = [];
  for (version of ["2.3.0", "2.4.0", "2.5.0", undefined]) {
    for (let minute = 0; minute < 4; minute++) {
      pollTask(task, { local: a.up(a.member(1)) }, clock);
      await clock.advance(61_000);
    }
    reasons.push(findingsOf(task).map(({ reason }) => reason));
  }
  t.strictSame(reasons, [["MetadataVersionDiffers"], [], ["MetadataVersionDiffers"], []]);
});
