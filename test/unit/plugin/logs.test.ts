import t from "tap";
import { LOGS_COMMAND, renderInTimeOrder } from "../../../src/plugin/logs.ts";

const LINES = [
  "[pod/main-0/agent] 2026-01-02T03:04:05.100000000Z first",
  "[pod/main-0/agent] 2026-01-02T03:04:07.000000000Z third",
  "its rest",
  "[pod/main-1/mysql] 2026-01-02T04:04:06.000000000+01:00 2026-01-02 second",
];

t.test("the lines of all containers are merged by time", async (t) => {
  t.equal(
    renderInTimeOrder(LINES),
    "[pod/main-0/agent] first\n[pod/main-1/mysql] 2026-01-02 second\n[pod/main-0/agent] third\nits rest\n",
  );
  t.equal(renderInTimeOrder(LINES, true), [0, 3, 1, 2].map((at) => `${LINES[at]}\n`).join(""));
});

t.test("the command fails if kubectl does, or prints only errors", async (t) => {
  const error = "error: previous terminated container not found";
  const rows = [[[error], 0, 1], [[error, LINES[0]!], 0, 0], [[], 0, 0], [LINES, 1, 1]] as const;
  for (const [lines, kubectlCode, expected] of rows) {
    const readLines = async (_args: string[], use: (line: string) => Promise<boolean>) => {
      for (const line of lines) await use(line);
      return kubectlCode;
    };
    const kubectl = { get: () => ({}), readLines } as never;
    const { code, text } = await LOGS_COMMAND.run(kubectl, ["main-0"], { previous: true });
    t.strictSame([code, text.includes(error)], [expected, false]);
  }
});
