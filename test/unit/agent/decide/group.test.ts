// Group membership, derived from the views that the members report.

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

t.test("findRunningGroup() counts a member with a delayed view, but not an expelled one", async (t) => {
  const [first, second] = [0, 1].map(a.addressOfOrdinal);
  t.strictSame(
    onlineOf(NOW, LATE),
    [first, second],
    "a member with a delayed view belongs to the group",
  );
  t.strictSame(
    onlineOf(EXPELLED, NOW, LATE),
    [first, second],
    "a member that was expelled while frozen still reports itself ONLINE",
  );
});
