// A clock whose sleeps take no real time, and the other things that a comparison needs.

import { type Clock, systemClock } from "../../../src/base/clock.ts";
import { createLogger } from "../../../src/base/log.ts";
import { Findings } from "../../../src/verify/findings.ts";

export function skippingClock(): Clock & { time: number } {
  const clock = {
    ...systemClock,
    time: 0,
    monotonic: () => clock.time,
    async sleep(ms: number, signal: AbortSignal) {
      await new Promise(setImmediate);
      signal.throwIfAborted();
      clock.time += ms;
    },
  };
  return clock;
}

export function surroundings() {
  const clock = skippingClock();
  const log = createLogger({ level: "error", format: "text", clock, write: () => {} });
  return { clock, log, findings: new Findings(log), signal: new AbortController().signal };
}
