// What the volume claims record about differing data, and what a recreated Cluster inherits.

import t from "tap";
import type { PersistentVolumeClaim } from "../../../../src/api/kinds.ts";
import { DIFFERING_ANNOTATION } from "../../../../src/api/labels.ts";
import {
  deriveInheritedResult,
  listDifferencesToRecord,
  planClaimRecords,
} from "../../../../src/controllers/verify/claim-record.ts";
import { aCluster } from "../cluster/builders.ts";

const member = { name: "main-1", since: "2026-01-02T00:00:00Z" };
const source = { ...member, name: "source" };

function claim(ordinal: number, record?: object[] | string, more = {}): PersistentVolumeClaim {
  const text = typeof record === "string" ? record : JSON.stringify(record);
  const annotations = record === undefined ? {} : { [DIFFERING_ANNOTATION]: text };
  return { metadata: { name: `data-main-${ordinal}`, annotations, ...more } } as never;
}

t.test("a claim records its own member and the source", async (t) => {
  const written = (...args: Parameters<typeof planClaimRecords>) =>
    planClaimRecords(...args).map(({ body, object }) => [object.metadata.name, body?.metadata]);
  const value = (record: object[] | null) => (
    { annotations: { [DIFFERING_ANNOTATION]: record && JSON.stringify(record) } }
  );
  t.strictSame(written([claim(0), claim(1)], [member]), [["data-main-1", value([member])]]);
  t.strictSame(written([claim(0)], [member, source]), [["data-main-0", value([source])]]);
  t.strictSame(written([claim(1, [member])], [member]), []);
  t.strictSame(written([claim(0), claim(1, [member])], []), [["data-main-1", value(null)]]);
});

t.test("values that a standby's first copy changed count as a difference from the source", async (t) => {
  const initialCopy = {
    ...{ podUid: "", copiedBytes: 0, totalBytes: 0, obstacles: [], warnings: [] },
    changedColumns: ["shop.orders.extra"],
  };
  const names = (role: string) =>
    listDifferencesToRecord(aCluster({}, { initialCopy, replica: { role } } as never), undefined)
      .map(({ name }) => name);
  t.strictSame(names("Standby"), ["source"]);
  t.strictSame(names("Active"), []);
});

t.test("a new Cluster inherits what its claims record", async (t) => {
  const inherited = deriveInheritedResult([claim(0, [source]), claim(1, [member, source])]);
  t.strictSame([inherited?.state, inherited?.differing], ["Different", [member, source]]);
  t.equal(deriveInheritedResult([claim(0), claim(1, "{"), claim(2, [{}])]), undefined);
  t.equal(deriveInheritedResult([claim(1, [member], { deletionTimestamp: "now" })]), undefined);
});
