// A short soak test: thousands of watch restarts and repeated credential reloads leak nothing.
// scripts/soak.ts is the long version.

import t from "tap";
import { growth, type Sample, soak } from "./soak.ts";

t.setTimeout(800_000);

// Guarantee: no-resource-leaks
t.test("watch restarts and credential reloads leak nothing", async (t) => {
  const samples = await soak({
    warmUp: 4000,
    restarts: 1500,
    reloads: 35,
    samples: 3,
    onSample: (sample) => t.comment(JSON.stringify(sample)),
  });
  t.strictSame(growth(samples), []);
});

const FLAT: Sample = {
  restarts: 0,
  reloads: 0,
  heap: 20 << 20,
  rss: 100 << 20,
  handles: 12,
  listeners: 8,
  streams: 8,
  sessions: 2,
};

const ROWS: [name: string, change: Partial<Sample>, said: RegExp | undefined][] = [
  ["a small heap fluctuation", { heap: FLAT.heap + 700_000 }, undefined],
  [
    "a heap that is 3 MB larger",
    { heap: FLAT.heap + 3_000_000 },
    /^heap grew from 20971520 to 23971520$/,
  ],
  ["one leaked listener", { listeners: 9 }, /^listeners grew/],
  ["one leaked stream", { streams: 9 }, /^streams grew/],
  ["a second connection", { sessions: 3, handles: 14 }, undefined],
  ["a rise in open handles", { handles: 50 }, /^handles grew/],
];

for (const [name, change, said] of ROWS) {
  t.test(`${name} ${said ? "counts" : "does not count"} as growth`, async (t) => {
    const found = growth([FLAT, { ...FLAT, ...change }]);
    if (said) t.match(found, [said]);
    t.equal(found.length, said ? 1 : 0);
  });
}
