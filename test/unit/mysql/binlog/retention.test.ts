// Which binary logs are purged, and the sizes that follow from memory and volume.

import t from "tap";
import {
  type BinlogPurgeDecision,
  type BinlogRetentionInput,
  computeBinlogSpaceLimits,
  decideBinlogPurge,
  isVolumeSpaceLow,
} from "../../../../src/mysql/binlog/retention.ts";

const MIB = 2 ** 20;
const GIB = 2 ** 30;

/** A volume of 2 GiB with this many logs of 32 MiB, numbered from 1. Its share is 16 logs, and so is its reserve. */
function volume(logs: number, more: Partial<BinlogRetentionInput> & { data?: number } = {}) {
  const { data = 256, ...changes } = more;
  return {
    logs: Array.from({ length: logs }, (_, index) => ({ number: index + 1, bytes: 32 * MIB })),
    capacity: 2 * GIB,
    free: (2048 - data - 32 * logs) * MIB,
    readers: [],
    isInGroup: true,
    ...changes,
  };
}

const withApplication = (logs: number, data: number, more: Partial<BinlogRetentionInput> = {}) =>
  volume(logs, { data, forApplications: { data: data * MIB, occupied: data * MIB }, ...more });

const peer = (needsFrom: number) => ({ name: "main-2", needsFrom });
const archive = (needsFrom: number) => ({ name: "the archive", needsFrom });
const sized = (...sizes: number[]) =>
  sizes.map((size, index) => ({ number: index + 7, bytes: size * MIB }));

const ROWS: readonly [
  name: string,
  facts: BinlogRetentionInput,
  expected: Partial<BinlogPurgeDecision>,
][] = [
  ["no logs", volume(0), {}],
  ["exactly the share", volume(16), {}],
  ["above the share, the oldest logs are purged", volume(19), { keepFrom: 4 }],
  ["an application keeps its logs while a restore fits", withApplication(31, 256), {}],
  ["and loses only as many as a restore needs", withApplication(34, 256), { keepFrom: 4 }],
  ["also on a shared disk", withApplication(34, 256, { free: 100 * GIB }), { keepFrom: 4 }],
  ["an application has the share even if no restore fits", withApplication(18, 900), {
    keepFrom: 3,
  }],
  ["no warning while there is room", withApplication(31, 256, { readers: [peer(1)] }), {}],
  ["an absent member outlasts an application", withApplication(34, 256, { readers: [peer(2)] }), {
    keepFrom: 2,
    retainedFor: ["main-2"],
  }],
  ["readers that are up to date", volume(19, { readers: [peer(19), archive(18)] }), {
    keepFrom: 4,
  }],
  ["a reader within the share is not reported", volume(16, { readers: [peer(1)] }), {}],
  ["an absent member keeps its logs", volume(30, { readers: [peer(3), archive(30)] }), {
    keepFrom: 3,
    retainedFor: ["main-2"],
  }],
  ["a reader that never answered keeps all logs", volume(30, { readers: [archive(0)] }), {
    retainedFor: ["the archive"],
  }],
  ["exactly the reserve is free", volume(40, { readers: [peer(1)] }), { retainedFor: ["main-2"] }],
  [
    "below the reserve, no more than necessary is purged",
    volume(42, { readers: [peer(1), archive(3)] }),
    {
      keepFrom: 3,
      givenUp: ["main-2"],
      retainedFor: ["main-2", "the archive"],
    },
  ],
  ["purging unneeded logs restores the reserve", volume(42, { readers: [peer(5)] }), {
    keepFrom: 5,
    retainedFor: ["main-2"],
  }],
  ["much data: unneeded logs are purged even within the share", volume(10, { data: 1376 }), {
    keepFrom: 6,
  }],
  [
    "much data: needed logs within the share stay",
    volume(10, { data: 1376, readers: [archive(2)] }),
    {
      keepFrom: 2,
    },
  ],
  ["almost full: needed logs are purged too", volume(10, { data: 1664, readers: [archive(1)] }), {
    keepFrom: 3,
    givenUp: ["the archive"],
  }],
  ["full of other files: the last two logs stay", volume(2, { free: 0, readers: [peer(1)] }), {}],
  ["the current log stays whatever its size", volume(0, { logs: sized(1500), free: 0 }), {}],
  ["large logs of an earlier release", volume(0, { logs: sized(1024, 700, 1), free: 0 }), {
    keepFrom: 9,
  }],
  ["a host folder keeps the claim's share", volume(19, { free: 500 * GIB }), { keepFrom: 4 }],
  ["a host folder keeps within the claim", volume(50, { free: 500 * GIB, readers: [peer(1)] }), {
    keepFrom: 3,
    givenUp: ["main-2"],
    retainedFor: ["main-2"],
  }],
  ["outside the group all logs stay", volume(42, { isInGroup: false }), {}],
  [
    "outside the group and full, only logs that all readers have are purged",
    volume(56, {
      isInGroup: false,
      readers: [peer(3)],
    }),
    { keepFrom: 3 },
  ],
];

for (const [name, facts, expected] of ROWS) {
  t.test(`decideBinlogPurge(): ${name}`, (t) => {
    const nothing = { keepFrom: undefined, givenUp: [], retainedFor: [] };
    t.strictSame(decideBinlogPurge(facts), { ...nothing, ...expected });
    t.end();
  });
}

t.test("the logs' share, file size and reserve follow from the volume's size", (t) => {
  t.strictSame(computeBinlogSpaceLimits(2 * GIB), {
    share: 512 * MIB,
    file: 32 * MIB,
    reserve: 512 * MIB,
  });
  t.strictSame(computeBinlogSpaceLimits(10 * GIB), {
    share: 2560 * MIB,
    file: 160 * MIB,
    reserve: GIB,
  });
  t.strictSame(computeBinlogSpaceLimits(1000 * GIB), {
    share: 250 * GIB,
    file: GIB,
    reserve: 50 * GIB,
  });
  t.end();
});

t.test("space is low below half of the reserve", async (t) => {
  t.equal(isVolumeSpaceLow(volume(2, { free: 256 * MIB })), false);
  t.equal(isVolumeSpaceLow(volume(2, { free: 255 * MIB })), true);
  t.equal(isVolumeSpaceLow(volume(2, { capacity: 100 * GIB, free: 3 * GIB })), false);
  t.equal(isVolumeSpaceLow(volume(2, { capacity: 100 * GIB, free: 2 * GIB })), true);
  t.equal(
    isVolumeSpaceLow(volume(56, { free: 500 * GIB })),
    false,
    "a host folder with free space",
  );
  t.equal(isVolumeSpaceLow(volume(57, { free: 500 * GIB })), true, "logs fill a host folder's PVC");
});
