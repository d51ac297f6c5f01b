// The write limit in a model of a member that follows a busy group.

import t from "tap";
import {
  decidePursuit,
  deriveCurrentLimit,
  NO_PURSUIT,
} from "../../../../src/agent/decide/write-limit.ts";

type Load = {
  /** Transactions a second without a limit. */
  readonly demand: number;
  readonly applies: (second: number, written: number) => number;
  readonly gap: number;
  readonly clients?: number;
  readonly primaries?: number;
};

const DELAY_SECONDS = 5;

/** Returns the quota of each second, until the gap is closed or ten minutes have passed. */
function follow({ applies, clients = 0, demand, gap, primaries = 1 }: Load): number[] {
  const quotas: number[] = [];
  let [pursuit, executed] = [NO_PURSUIT, 0];
  for (let second = 0; second < 600 && gap > 0; second++) {
    const written = Math.min(demand, primaries * (quotas.at(-DELAY_SECONDS) ?? Infinity) + clients);
    const applied = applies(second, written);
    executed += applied;
    gap += written - applied;
    pursuit = decidePursuit(pursuit, { at: second * 1_000, executed, gap });
    quotas.push(deriveCurrentLimit(pursuit, second * 1_000)?.quota ?? Infinity);
  }
  return quotas;
}

const RETURNS: Record<string, Load> = {
  "64 clients saturate the primary": {
    demand: 1_200,
    applies: () => 1_000,
    gap: 20_000,
    clients: 64,
  },
  "a pool shares the member's CPUs": {
    demand: 200,
    applies: (_, written) => 320 - written,
    gap: 8_000,
    clients: 10,
  },
  "the member hardly gains": { demand: 990, applies: () => 1_000, gap: 50_000 },
  "three primaries write": { demand: 2_000, applies: () => 1_200, gap: 20_000, primaries: 3 },
  "every fifth second is a long statement": {
    demand: 900,
    applies: (second) => second % 5 ? 1_000 : 0,
    gap: 20_000,
  },
};
for (const [name, load] of Object.entries(RETURNS)) {
  t.test(`a member returns within four minutes if ${name}`, async (t) => {
    const quotas = follow(load);
    t.ok(quotas.length < 240, `${quotas.length} s with ${[...new Set(quotas)]}`);
  });
}

const NO_LIMIT: Record<string, Load> = {
  "a member that gains": { demand: 800, applies: () => 1_000, gap: 1e6 },
  "a member that is nearly there": { demand: 950, applies: () => 1_000, gap: 3_000 },
  "a member that keeps up": { demand: 1_000, applies: () => 1_000, gap: 100 },
  "a blocked member": { demand: 800, applies: () => 0, gap: 1e6 },
  "a rate below the floor": { demand: 5, applies: () => 2, gap: 1_000 },
};
for (const seconds of [5, 14, 40, 300]) {
  const applies = (second: number) => second >= 10 && second < 10 + seconds ? 0 : 1_000;
  NO_LIMIT[`one statement of ${seconds} s`] = { demand: 800, applies, gap: 1e6 };
}
for (const [name, load] of Object.entries(NO_LIMIT)) {
  t.test(`no limit for ${name}`, async (t) => t.equal(Math.min(...follow(load)), Infinity));
}

t.test("a step at most halves the rate, down to a tenth", async (t) => {
  const quotas = follow({ demand: 4_000, applies: () => 5, gap: 1e6 });
  t.strictSame([...new Set(quotas)], [Infinity, 2_000, 1_000, 500, 400]);
});

t.test("the limit rises when the member gets faster", async (t) => {
  const quotas = follow({ demand: 4_000, applies: (second) => second < 99 ? 5 : 3_000, gap: 1e7 });
  t.strictSame([quotas[99], quotas.at(-1)], [400, 1_800]);
});

t.test("the limit outlasts a failover, but not a stall of a minute", async (t) => {
  const quotas = follow({ demand: 1_000, applies: (second) => second < 99 ? 1_000 : 0, gap: 1e6 });
  t.strictSame([quotas[150], quotas[160]], [600, Infinity]);
});

t.test("a gap of a few minutes is closed under a stricter limit", async (t) => {
  const quotas = follow({ demand: 1_200, applies: () => 1_000, gap: 60_000 });
  t.strictSame([...new Set(quotas)], [Infinity, 600, 300]);
  t.ok(quotas.length < 125, `${quotas.length} s`);
});
