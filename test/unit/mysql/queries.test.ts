import t from "tap";
import { readMemberFacts } from "../../../src/mysql/queries.ts";
import type { Row, Session } from "../../../src/mysql/session.ts";

const row = (memberId: string | null): Row => ({ uuid: "a", memberId, state: "ONLINE" });
const [own, other, outside] = [row("a"), row("b"), row(null)];

/** What the server answers, look by look. */
const LOOKS = [
  { name: "a member of a group", answers: [[own, other]], members: ["a", "b"] },
  { name: "a server outside of any group", answers: [[outside]], members: [] },
  {
    name: "a view that changes while it is read, and hides the own row",
    answers: [[other], [own]],
    members: ["a"],
  },
  {
    name: "a view that changes while it is read, and has a row twice",
    answers: [[own, own, other], [own, other]],
    members: ["a", "b"],
  },
  { name: "the same again and again", answers: [[other], [other], [other]], members: ["b"] },
];

for (const { name, answers, members } of LOOKS) {
  t.test(name, async (t) => {
    const left = [...answers];
    const session = { query: () => Promise.resolve(left.shift()) } as unknown as Session;
    const found = await readMemberFacts(session);
    t.strictSame(found.members.map(({ uuid }) => uuid), members);
    t.strictSame(left, [], "as many looks as it takes");
  });
}
