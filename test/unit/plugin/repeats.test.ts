// What is left of a message that quotes earlier ones.

import t from "tap";
import { createRepeatFilter } from "../../../src/plugin/repeats.ts";

const QUOTED = "this member cannot reach main-0, because the connection times out";

t.test("labels alone are dropped, and a new sentence is kept", async (t) => {
  const cases = [
    [`main-1: ${QUOTED}`, ""],
    [`main-1: ${QUOTED}. main-2: ${QUOTED}`, ""],
    [`${QUOTED}. Check the network`, "Check the network"],
  ];
  for (const [message = "", rest] of cases) {
    const once = createRepeatFilter();
    t.equal(once(QUOTED), QUOTED);
    t.equal(once(message), rest, message);
  }
});
