import t from "tap";
import {
  areCommitsSlow,
  deriveCommitHistory,
  NO_COMMITS,
} from "../../../../src/agent/decide/commits.ts";

/** A client runs each statement for `work` seconds, and then commits `bytes` in `commit` seconds. */
type Load = { commit: number; work?: number; bytes?: number; clients?: number; until?: number };

/** The first and last second in which the commits count as slow, and the number of such periods. */
function judge({ bytes = 300, clients = 1, commit, until = Infinity, work = 0 }: Load): number[] {
  const slow: number[] = [];
  let history = NO_COMMITS;
  for (let second = 0; second <= 600; second++) {
    const age = second % (work + commit);
    const count = age >= work && second < until ? clients : 0;
    const statementMs = Math.floor(age) * 1_000;
    const waiting = Array.from({ length: count }, (_, id) => ({ id, statementMs }));
    const committedBytes = Math.floor(second / (work + commit)) * bytes * clients;
    history = deriveCommitHistory(history, { at: second * 1_000, waiting, committedBytes });
    if (areCommitsSlow(history, second * 1_000)) slow.push(second);
  }
  const periods = slow.filter((second, n) => slow[n - 1] !== second - 1).length;
  return periods === 0 ? [] : [slow[0] ?? 0, slow.at(-1) ?? 0, periods];
}

const TABLE: readonly [string, Load, number[]][] = [
  ["64 clients that are always committing", { commit: 0.3, clients: 64 }, []],
  ["commits of 2 s", { commit: 2 }, []],
  ["a long statement with a short commit", { work: 100, commit: 2 }, []],
  ["one commit of 15 s", { commit: 1e6, until: 15 }, []],
  ["a bulk load", { work: 1, commit: 12, bytes: 50e6 }, []],
  ["a commit that hangs", { commit: 1e6 }, [20, 600, 1]],
  ["a large commit that hangs", { commit: 1e6, bytes: 50e6 }, [20, 600, 1]],
  ["commits of 7 s", { commit: 7 }, [20, 600, 1]],
  ["commits of 5 s, which add up to megabytes", { commit: 5, clients: 200 }, [23, 600, 1]],
  ["a hang that ends", { commit: 1e6, until: 60 }, [20, 69, 1]],
];

for (const [name, load, expected] of TABLE) t.strictSame(judge(load), expected, name);
