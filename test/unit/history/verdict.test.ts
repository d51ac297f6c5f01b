// How the history test judges a restore. A verdict that accepted everything would pass every history.

import t from "tap";
import { Ledger } from "../../e2e/history/ledger.ts";
import {
  atTime,
  edgeTargets,
  isPromised,
  type Target,
  windowsFromSnapshots,
} from "../../e2e/history/targets.ts";
import { judge, type Outcome } from "../../e2e/history/verdict.ts";

const rows = (ids: string): Map<string, string> => new Map([...ids].map((id) => [`row ${id}`, id]));

// Rows a, b and c are written at 10, 20 and 30. A restore to before b runs from 40 to 50, then d follows.
const ledger = new Ledger();
function insert(id: string, sentAt: number): void {
  const changes = Object.fromEntries(rows(id));
  ledger.record({ what: "insert", changes, gtid: id, sentAt, settledAt: sentAt + 2 });
}
insert("a", 10);
insert("b", 20);
insert("c", 30);
ledger.fork(rows("a"), { what: "restore", sentAt: 40, settledAt: 50 });
insert("d", 60);

const first = { name: "first", location: "", from: 13, to: 18 };
const second = { name: "second", location: "", from: 23, to: 28 };
const third = { name: "third", location: "", from: 52, to: 58 };
const windows = [{ from: 15, to: 25 }, { from: 15, to: 35 }, { from: 55, to: 70 }];
const past = {
  ledger,
  windows,
  backups: [first, second, third],
  snapshots: [],
  unbroken: [],
  outages: [],
  archivedAt: 65,
};
const latest = { latest: true };

t.test("a restore must equal the ledger at its target", async (t) => {
  const cases: [string, Target, right: string[], wrong: string[]][] = [
    ["between two writes", atTime(first, 25), ["ab"], ["a", "abc", "b"]],
    ["during a write", atTime(first, 31), ["ab", "abc"], ["a", "ac"]],
    ["at an acknowledgement", atTime(first, 32), ["abc"], ["ab"]],
    ["before a GTID", { backup: first, until: { gtid: "c" } }, ["ab"], ["a", "abc"]],
    ["the backup alone", { backup: second }, ["ab"], ["a", "abc"]],
    ["after a fork", atTime(first, 55), ["a"], ["abc"]],
    ["latest", { backup: first, until: latest }, ["ad"], ["a", "abc", "abcd"]],
  ];
  for (const [name, target, right, wrong] of cases) {
    const isRight = (ids: string): boolean => {
      const outcome = { contents: rows(ids), reached: new Date(0).toISOString() };
      return judge({ target, wasPromised: false, outcome }, past).length === 0;
    };
    t.strictSame([...right, ...wrong].filter(isRight), right, name);
  }
});

t.test("the verdict names the problem", async (t) => {
  const verdict = (outcome: Outcome, wasPromised = true): string =>
    judge({ target: atTime(first, 25), wasPromised, outcome }, past).join("\n");
  const reached = (time: number): string => new Date(time).toISOString();
  t.match(verdict({ contents: rows("a"), reached: undefined }), /row b: expected b, found none/);
  t.equal(verdict({ contents: rows("ab"), reached: reached(25) }), "");
  t.match(verdict({ contents: rows("ab"), reached: undefined }), /does not say which time/);
  t.match(verdict({ contents: rows("ab"), reached: reached(35) }), /lacks earlier writes/);
  t.match(verdict({ refusal: "a gap" }), /in the window, but was refused: a gap/);
  t.equal(verdict({ refusal: "a gap" }, false), "");
});

t.test("a recovery window applies to its oldest backup and to later ones", async (t) => {
  const cases: [string, Target, boolean][] = [
    ["the start", atTime(first, 15), true],
    ["before the start", atTime(first, 14), false],
    ["the end of an earlier window", atTime(first, 35), true],
    ["between two windows", atTime(first, 36), false],
    ["a later backup", atTime(second, 28), true],
    ["a later backup that may be newer than the time", atTime(second, 27), false],
    ["a backup from before the window", atTime(first, 60), false],
    ["a GTID inside", { backup: first, until: { gtid: "c" } }, true],
    ["a GTID that the backup has", { backup: second, until: { gtid: "b" } }, false],
    ["latest", { backup: third, until: latest }, true],
    ["latest from an abandoned history", { backup: first, until: latest }, false],
  ];
  for (const [name, target, expected] of cases) t.equal(isPromised(target, past), expected, name);
  t.strictSame(edgeTargets(past), [
    atTime(first, 35),
    atTime(second, 35),
    atTime(third, 55),
    atTime(third, 70),
  ]);
});

t.test("a snapshot must reach as far as the logs were complete from its time", async (t) => {
  const snapshot = (from: number, to: number, isLost = false) => (
    { name: "snapshot", location: "", from, to, volumeSnapshot: { name: "", uid: "" }, isLost }
  );
  const [oldest, inside, lost] = [snapshot(2, 5), snapshot(19, 21), snapshot(30, 32, true)];
  const all = { ...past, snapshots: [oldest, inside, lost], unbroken: [{ from: 0, to: 12 }] };
  const cases: [string, Target, boolean][] = [
    ["before any window", atTime(oldest, 12), true],
    ["before the snapshot's time", atTime(oldest, 4), false],
    ["a window that may follow a gap", atTime(oldest, 20), false],
    ["a window around the snapshot", atTime(inside, 35), true],
    ["a window of a later history", atTime(inside, 60), false],
  ];
  for (const [name, target, expected] of cases) t.equal(isPromised(target, all), expected, name);
  t.strictSame(edgeTargets({ ...all, backups: [] }), [atTime(oldest, 12), atTime(inside, 35)]);
  t.strictSame(windowsFromSnapshots(all), []);
  const wrong = { from: 21, to: 35 };
  t.strictSame(windowsFromSnapshots({ ...all, windows: [...windows, wrong] }), [wrong]);
});
