import t from "tap";
import { readMemberFacts } from "../../../src/mysql/queries.ts";
import type { Row, Session } from "../../../src/mysql/session.ts";

const row = (memberId: string | null): Row => ({ uuid: "a", memberId, state: "ONLINE" });
const [own, other, outside] = [row("a"), row("b"), row(null)];

/** The server's responses to successive queries. */
const LOOKS = [
  { name: "a member of a group", answers: [[own, other]], members: ["a", "b"] },
  { name: "a server outside any group", answers: [[outside]], members: [] },
  {
    name: "queries again if a view change hides the local server's row",
    answers: [[other], [own]],
    members: ["a"],
  },
  {
    name: "queries again if a view change duplicates a row",
    answers: [[own, own, other], [own, other]],
    members: ["a", "b"],
  },
  {
    name: "accepts an inconsistent view after three queries",
    answers: [[other], [other], [other]],
    members: ["b"],
  },
];

for (const { name, answers, members } of LOOKS) {
  t.test(`readMemberFacts(): ${name}`, async (t) => {
    const left = [...answers];
    const session = { query: () => Promise.resolve(left.shift()) } as unknown as Session;
    const found = await readMemberFacts(session);
    t.strictSame(found.members.map(({ uuid }) => uuid), members);
    t.strictSame(left, [], "every scripted response was read");
  });
}
