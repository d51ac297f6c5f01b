// The plugin's command line: parsing, help and completion.

import t from "tap";
import { CommandLineError, GLOBAL_FLAGS } from "../../../../src/plugin/cli/command.ts";
import { parseCommandLine } from "../../../../src/plugin/cli/parse.ts";
import { PLUGIN_COMMANDS } from "../../../../src/plugin/commands.ts";
import { complete } from "../../../../src/plugin/completion.ts";
import { type Kubectl, KubectlError } from "../../../../src/plugin/kubectl.ts";
import { Chance } from "../../../model/random.ts";

const parse = (line: string) =>
  parseCommandLine(PLUGIN_COMMANDS, line.match(/'[^']*'|"[^"]*"|\S+/g) ?? []);
const unreachable = () =>
  ({
    run() {
      throw new KubectlError("refused");
    },
  }) as unknown as Kubectl;

t.test("every command has help, and examples that parse", async (t) => {
  for (const [name, command] of Object.entries(PLUGIN_COMMANDS)) {
    const examples = Object.values(command.examples);
    t.not(examples.length, 0, name);
    for (const line of examples) {
      t.equal(Reflect.get(parse(line.replace(/ [<>|].*/s, "")), "command"), command, line);
    }
    for (const text of [...examples, ...Object.keys(command.flags).map((flag) => `--${flag}`)]) {
      t.match(parse(`${name} --help`), { help: text });
    }
    t.strictSame(parse(`help ${name}`), parse(`${name} -h`));
  }
});

t.test("the help of plan approve promises no time to cancel", async (t) => {
  t.match(parse("plan approve --help"), { help: /approves\s+at\s+once/ });
});

t.test("a flag takes a value in all commands or in none, as it may precede the command", async (t) => {
  const takesValue = new Map<string, boolean>();
  for (const { flags } of [{ flags: GLOBAL_FLAGS }, ...Object.values(PLUGIN_COMMANDS)]) {
    for (const [name, { short = name, value }] of Object.entries(flags)) {
      for (const key of [name, short]) {
        if (takesValue.get(key) === !value) t.fail(key);
        takesValue.set(key, !!value);
      }
    }
  }
  t.equal(takesValue.get("n"), true);
});

t.test("flags in any position, and kubectl's spellings, are accepted", async (t) => {
  const rows = {
    "-n db --member main-1 connect main": {
      flags: { member: "main-1" },
      kubectlFlags: ["--namespace=db"],
    },
    "plan -y approve main abc": { args: ["main", "abc"], flags: { yes: true } },
    "export main - --database a --database=b": {
      args: ["main", "-"],
      flags: { database: ["a", "b"] },
    },
    "import main -- -x.sql": { args: ["main", "-x.sql"] },
    "status main -wojson --request-timeout=5s": {
      flags: { watch: true, output: "json" },
      kubectlFlags: ["--request-timeout=5s"],
    },
    "status main -o=yaml": { flags: { output: "yaml" } },
    "connect main shop -e SQL -- -t --help": {
      args: ["main", "shop", "-t", "--help"],
      flags: { execute: ["SQL"] },
    },
    "status cluster.mysql.oracle.com/main": { args: ["main"] },
    "logs pod/main-0": { args: ["main-0"] },
    "help plan": parse("plan approve -h"),
    "logs main --tail -1": { flags: { tail: "-1" } },
    "stop main --wait=false": { flags: { wait: false } },
    "--version": { flags: { client: true } },
  };
  for (const [line, expected] of Object.entries(rows)) t.has(parse(line), expected, line);
});

t.test("SQL may begin with a comment", async (t) => {
  for (const sql of ["-- totals\nSELECT 1", "--\nSELECT 1", "-----\nSELECT 1"]) {
    t.match(parseCommandLine(PLUGIN_COMMANDS, ["connect", "main", "-e", sql]), {
      flags: { execute: [sql] },
    });
  }
});

t.test("an error names the mistake", async (t) => {
  const rows = {
    "": /^a command is needed/,
    "stauts main": /^unknown command "stauts"\n.*\n +status /s,
    "backup main": /^unknown command "backup main"\n.*backup now .*backup list /s,
    "constructor": /^unknown command "constructor"\n/,
    "connect": /^connect needs CLUSTER\nUsage: kubectl mysql connect CLUSTER/,
    "status a b": /^unexpected argument "b"/,
    "status a --wacth": /^status does not take --wacth\nUsage: .*\n.*status --help$/,
    "--namepsace db status a": /^unknown flag --namepsace$/,
    "status a -o wide": /^-o must be json or yaml/,
    "status a -n --watch": /^-n needs a value/,
    "primary main-1 --yes": /^primary does not take --yes/,
    "export a b --replica": /^export does not take --replica/,
    "stop a --dry-run": /^stop does not take --dry-run/,
    "stop a --yes=no": /^--yes takes true, false or no value/,
    "stop db/main": /^"db\/main" is not a valid CLUSTER/,
    "stop -- --all": /^"--all" is not a valid CLUSTER/,
  };
  for (const [line, message] of Object.entries(rows)) {
    t.throws(() => parse(line), { code: "USAGE", message }, line);
  }
});

t.test("only commands that read default to the namespace's Cluster", async (t) => {
  const optional = Object.entries(PLUGIN_COMMANDS).filter(([, { args }]) =>
    /^\[.*CLUSTER/.test(args[0] ?? "")
  );
  t.strictSame(optional.map(([name]) => name), [
    "status",
    "top",
    "logs",
    "backup list",
    "changes",
    "report",
  ]);
  const items = ["a", "b"].map((name) => ({ metadata: { name } }));
  const kubectl = { get: () => ({ items }) } as unknown as Kubectl;
  for (const [name, { run }] of optional.slice(1)) {
    await t.rejects(async () => await run(kubectl, [], {}), /name one of the Clusters a, b/, name);
  }
});

t.test("completion offers commands, flags, choices and files, also without a server", async (t) => {
  const rows = {
    "sta": "status start :4",
    "-n db plan ": "approve :4",
    "status main --w": "--watch :4",
    "status main -o ": "json yaml :4",
    "status main --output=y": "yaml :4",
    "import main ": ":0",
    "status ": ":4",
  };
  for (const [line, expected] of Object.entries(rows)) {
    const text = complete(PLUGIN_COMMANDS, line.split(" "), unreachable);
    t.equal(text.replace(/(\t.*)?\n/g, " ").trim(), expected, line);
  }
});

t.test("random words are parsed or refused, and can be completed", async (t) => {
  const words = [
    ...Object.keys(PLUGIN_COMMANDS).flatMap((name) => name.split(" ")),
    ..."help main  - -- -= --= -n -o -wy --version --toString --__proto__=x --yes=1 é".split(" "),
  ];
  const chance = new Chance(1);
  let accepted = 0;
  for (let round = 0; round < 500; round++) {
    const argv = Array.from({ length: chance.below(5) }, () => words[chance.below(words.length)]!);
    if (!/:[04]\n$/.test(complete(PLUGIN_COMMANDS, argv, unreachable))) t.fail(argv.join(" "));
    try {
      parseCommandLine(PLUGIN_COMMANDS, argv);
      accepted++;
    } catch (error) {
      if (!(error instanceof CommandLineError)) throw error;
    }
  }
  t.ok(accepted > 20);
});
