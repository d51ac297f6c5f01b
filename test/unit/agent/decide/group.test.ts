// Who is in the group, by what its members say of themselves and of each other.

import t from "tap";
import { findRunningGroup } from "../../../../src/agent/decide/group.ts";
import * as a from "../builders.ts";

const CREATED = "17954600589357117";
const NOW = a.peer(0, {
  member: a.member(0, { viewId: `${CREATED}:6`, members: [a.row(0), a.row(1)] }),
});
const LATE = a.peer(1, { member: a.member(1, { viewId: `${CREATED}:5` }) });
const EXPELLED = a.peer(2, { member: a.member(2, { viewId: `${CREATED}:5` }) });

function onlineOf(...peers: Parameters<typeof findRunningGroup>[0]["peers"]): string[] {
  const group = findRunningGroup({ peers });
  return group.type === "group" ? group.online.map(({ address }) => address) : [];
}

t.test("members of the group", async (t) => {
  const [first, second] = [0, 1].map(a.addressOfOrdinal);
  t.strictSame(onlineOf(NOW, LATE), [first, second], "a view that comes late is one of the group");
  t.strictSame(
    onlineOf(EXPELLED, NOW, LATE),
    [first, second],
    "whoever was expelled while it stood still takes itself for ONLINE",
  );
});
