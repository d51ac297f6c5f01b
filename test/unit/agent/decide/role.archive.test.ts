import t from "tap";
import type { AgentAction } from "../../../../src/agent/decide/actions.ts";
import type { LocalServerState } from "../../../../src/agent/decide/facts.ts";
import { roleForBinlogArchiving } from "../../../../src/agent/decide/role.ts";
import { cluster, data, member, outside, up } from "../builders.ts";

const steady: AgentAction = { type: "steady" };
const foreign: AgentAction = { type: "wait", reason: "ForeignData", message: "" };
const alone: AgentAction = { type: "wait", reason: "WaitingForPrimary", message: "" };
const replaced: AgentAction = { type: "wait", reason: "Replaced", message: "" };

t.test("the primary of a paused Cluster archives", async (t) => {
  const roleOf = (local: LocalServerState) =>
    roleForBinlogArchiving({ cluster: cluster({ paused: true }), local }, { type: "idle" });
  t.equal(roleOf(up(member(0))), "primary");
  t.equal(roleOf(up(member(0), data({ groupName: "other" }))), undefined);
  t.equal(roleOf(up({ ...member(0), expelledIn: "1:9" })), undefined);
});

t.test("roleForBinlogArchiving() gives a role only to a current member of the recorded group", async (t) => {
  const rows = [
    ["a steady primary", up(member(0)), steady, "primary"],
    ["a secondary", up(member(1)), steady, "secondary"],
    [
      "a primary without metadata",
      up(member(0), data({ metadata: undefined })),
      foreign,
      "primary",
    ],
    [
      "the primary of another group",
      up(member(0), data({ groupName: "other", metadata: undefined })),
      foreign,
      undefined,
    ],
    [
      "a single member without metadata",
      up(member(0), data({ metadata: undefined })),
      alone,
      "primary",
    ],
    ["a replaced Pod", up(member(0)), replaced, undefined],
    ["a server outside the group", up(outside(0)), foreign, undefined],
  ] as const;
  for (const [name, local, decision, role] of rows) {
    t.equal(roleForBinlogArchiving({ cluster: cluster(), local }, decision), role, name);
  }
});
