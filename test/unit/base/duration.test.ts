import t from "tap";
import { parseDurationMs } from "../../../src/base/duration.ts";

t.test("parseDurationMs() reads Go's duration format, and days", async (t) => {
  const rows: [string, number | undefined][] = [
    ["0", 0],
    ["250ms", 250],
    ["1.5s", 1500],
    ["12h", 43_200_000],
    ["1h30m", 5_400_000],
    ["1d", 86_400_000],
    ["1d12h", 129_600_000],
    ["10", undefined],
    ["1h30", undefined],
    ["1.2.3s", undefined],
    ["2 weeks", undefined],
    ["1M", undefined],
    ["-1s", undefined],
    ["", undefined],
  ];
  for (const [text, expected] of rows) t.equal(parseDurationMs(text), expected, `"${text}"`);
});
