// Which members `kubectl mysql top` queries, and what it shows if they answer only in part.

import t from "tap";
import { PLUGIN_COMMANDS } from "../../../src/plugin/commands.ts";
import { type Kubectl, KubectlError } from "../../../src/plugin/kubectl.ts";

const END = "end_of_query\nend_of_query\n";
const IDLE = END.repeat(8);

async function top(answers: readonly (string | Error)[], flags: object = {}, lagging = "") {
  const status = {
    instances: ["secondary", "primary", "secondary"].map((role, n) => ({
      name: `main-${n}`,
      role,
    })),
    warnings: [{ reason: "MemberLagging", message: "", members: [lagging] }],
  };
  const kubectl = {
    withTimeout: () => kubectl,
    get: (kind: string) =>
      kind === "secret" ? { data: {} } : { metadata: { name: "main" }, status },
    run: (args: string[]) => {
      if (!args.includes("--force")) return "file";
      const answer = answers[Number(args[2]?.at(-1))];
      if (answer instanceof Error) throw answer;
      return answer;
    },
  } as unknown as Kubectl;
  const result = await PLUGIN_COMMANDS["top"]?.run(kubectl, ["main"], flags);
  const detailed = result?.text.match(/(?<=Largest tables, on )main-\d/g)?.join();
  return { ...result, detailed };
}

t.test("the primary and lagging members are shown in full", async (t) => {
  const answers = [IDLE, IDLE, IDLE];
  t.match(await top(answers), { detailed: /^main-1$/, text: /main-2 has no client activity/ });
  t.equal((await top(answers, {}, "main-2")).detailed, "main-1,main-2");
  t.equal((await top(answers, { replica: true })).detailed, "main-0");
  t.notMatch((await top(answers, { member: "main-2" })).text, /main-[01]/);
});

t.test("a member that does not answer hides no other", async (t) => {
  const away = new KubectlError("no answer");
  t.match(await top([IDLE, away, IDLE]), {
    code: undefined,
    detailed: "main-0",
    text: /^main-1 cannot be queried: no answer\n/,
  });
  t.match(await top([away, away, away]), { code: 1, text: /no member of main has answered/ });
});

t.test("a query without an answer is not shown as empty", async (t) => {
  const output = `connection\tuser\n7\tapp\n${END}Level\tCode\tMessage\nError\t3024\tlate\n${END}`;
  const { data, text } = await top([new KubectlError("no answer", output)], { member: "main-0" });
  t.match(text, "CONNECTION  USER\n7           app\n");
  t.match(text, "Open transactions, on main-0:\nnot available: error 3024: late\n");
  t.notMatch(text, "none");
  t.match(data, {
    members: [{ running: [{ user: "app" }], errors: { lockWaits: "no answer" }, lockWaits: [] }],
  });
});
