import t from "tap";
import { parseShellMembers } from "../../../../src/mysql/shell/group-view.ts";
import { parseShellOutput } from "../../../../src/mysql/shell/output.ts";
import { transcript, transcriptsOf } from "./transcript.ts";

const viewOf = (name: string) => parseShellMembers(parseShellOutput(transcript(name).stdout));

const TABLE: readonly [name: string, members: readonly string[]][] = [
  ["B05", ["ONLINE"]],
  ["C05", ["ONLINE", "ONLINE", "ONLINE"]],
  ["D01", ["ONLINE", "ONLINE", "(MISSING)"]],
  ["F10", ["ONLINE", "ONLINE", "UNREACHABLE"]],
  ["P02", ["ONLINE", "ONLINE", "ONLINE"]],
  ["E15", ["ONLINE", "ONLINE", "ONLINE", "ONLINE"]],
];

for (const [name, members] of TABLE) {
  t.test(`parseShellMembers() reads transcript ${name}`, (t) => {
    const sorted = viewOf(name)?.toSorted((a, b) => a.address < b.address ? -1 : 1);
    t.same(sorted?.map((member) => member.status), members);
    t.end();
  });
}

t.test("parseShellMembers() reads every recorded status that succeeded", (t) => {
  const runs = transcriptsOf("ABCDEFGIPQRV").filter(({ code, command }) =>
    code === 0 && / cluster status/.test(command)
  );
  t.ok(runs.length > 20);
  for (const { name, stdout } of runs) {
    t.ok(parseShellMembers(parseShellOutput(stdout)), name);
  }
  t.end();
});

t.test("parseShellMembers() returns no view for other output", (t) => {
  t.equal(viewOf("A10"), undefined);
  t.equal(viewOf("B01"), undefined, "another result");
  t.equal(parseShellMembers(parseShellOutput('{"clusterName":"c1"}\n')), undefined);
  t.end();
});
