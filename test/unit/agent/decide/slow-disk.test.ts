import t from "tap";
import {
  classifyDisk,
  type DiskSample,
  isFarFaster,
} from "../../../../src/agent/decide/slow-disk.ts";

const START: DiskSample = {
  at: 0,
  syncs: 100,
  syncMs: 100,
  pending: 0,
  bytes: 0,
  committedBytes: 0,
};
const after = (syncs: number, eachMs: number, bytes = 50_000): [DiskSample, DiskSample] => [
  START,
  { ...START, at: 5_000, syncs: 100 + syncs, syncMs: 100 + syncs * eachMs, bytes },
];

const HANGING = after(0, 0).map((one) => ({ ...one, pending: 1 })) as [DiskSample, DiskSample];

t.test("a disk is slow if its syncs are, although it moves little", async (t) => {
  const rows: [string, [DiskSample, DiskSample], string][] = [
    ["two operations a second", after(3, 1_000), "slow"],
    ["a fast disk", after(500, 1), "fine"],
    ["a CPU limit delays each sync", after(40, 100), "fine"],
    ["a large transaction or an index build", after(3, 1_000, 100e6), "fine"],
    ["idle", after(0, 0), "idle"],
    ["a sync does not end", HANGING, "slow"],
    ["mysqld has restarted", after(-50, 1), "fine"],
  ];
  for (const [name, period, expected] of rows) t.equal(classifyDisk(...period), expected, name);
  const earlier = { ...START, at: -25_000 };
  t.equal(classifyDisk(...after(3, 1_000, 6e6), earlier), "slow", "a burst in a slow period");
});

t.test("a secondary must have proved that it is far faster", async (t) => {
  const rows: [string, [DiskSample, DiskSample], number, boolean][] = [
    ["a fast disk", after(10, 2), 1_000, true],
    ["all disks are slow", after(10, 900), 1_000, false],
    ["a little faster", after(10, 100), 400, false],
    ["far faster, but slow too", after(10, 300), 5_000, false],
    ["its disk is frozen", HANGING, 1_000, false],
    ["it has nothing left to store", after(0, 0), 1_000, true],
    ["it has restarted", after(-50, 1), 1_000, false],
  ];
  for (const [name, secondary, primaryMs, expected] of rows) {
    t.equal(isFarFaster(secondary, after(10, primaryMs)), expected, name);
  }
});
