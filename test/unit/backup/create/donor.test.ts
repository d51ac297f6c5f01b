// Which member a backup is cloned from.

import t from "tap";
import {
  chooseDonor,
  classifyNumbering,
  type GroupMemberRow,
} from "../../../../src/backup/create/donor.ts";

const row = (host: string, changes: Partial<GroupMemberRow> = {}): GroupMemberRow => (
  { host, port: 3306, state: "ONLINE", role: "SECONDARY", version: "9.7.4", ...changes }
);
const primary = row("main-0", { role: "PRIMARY" });

t.test("chooseDonor() prefers an ONLINE secondary of the same version", async (t) => {
  const rows: [string, GroupMemberRow[], string | RegExp][] = [
    ["a secondary before the primary", [primary, row("main-1")], "main-1"],
    ["the primary when it is alone", [primary], "main-0"],
    [
      "a RECOVERING member is skipped",
      [primary, row("main-1", { state: "RECOVERING" }), row("main-2")],
      "main-2",
    ],
    ["a secondary of the same version", [
      primary,
      row("main-1"),
      row("main-2", { version: "8.4.2" }),
    ], "main-1"],
    [
      "the primary, if only it has the version",
      [primary, row("main-1", { version: "8.4.2" })],
      "main-0",
    ],
    ["a server outside of a group", [row("", { state: "OFFLINE" })], /in no group/],
    ["a minority", [primary, row("main-1", { state: "UNREACHABLE" })], /no majority/],
    [
      "another version",
      [row("main-0", { version: "8.4.2" })],
      /run 8.4.2, but the backup Job's server/,
    ],
  ];
  for (const [name, group, expected] of rows) {
    const choice = chooseDonor(group, "9.7.4-2");
    t.match(typeof choice === "string" ? choice : choice.host, expected, name);
  }
});

t.test("chooseDonor() keeps the member of a differential's base, unless it is the primary", async (t) => {
  const rows = [primary, row("main-1"), row("main-2")];
  const donors = ["main-0", "main-1", "main-2", "main-3"].map((pod) =>
    chooseDonor(rows, undefined, pod)
  );
  t.strictSame(donors, [rows[2], rows[1], rows[2], rows[2]]);
});

t.test("classifyNumbering() accepts the lowest GTID, if a peer has answered", async (t) => {
  const rows: [(number | undefined)[], string[]][] = [
    [[5, 5, 5], ["right", "right", "right"]],
    [[5, 6, 5], ["right", "twice", "right"]],
    [[6, 5], ["twice", "right"]],
    [[6, 6, 5], ["twice", "twice", "right"]],
    [[5, undefined, 5], ["right", "peer", "right"]],
    [[5, undefined], ["peer", "peer"]],
  ];
  for (const [numbers, expected] of rows) {
    const gtids = numbers.map((n) => n === undefined ? n : { source: "u", number: BigInt(n) });
    const lastWords = classifyNumbering(gtids).map((text) => text?.split(" ").at(-1) ?? "right");
    t.strictSame(lastWords, expected, numbers.join());
  }
});
