// The entry point of the kubectl plugin: `kubectl mysql` runs the program kubectl-mysql.

import process from "node:process";
import { parseArgs } from "node:util";
import { DumpError } from "./mysql/dump/statement-reader.ts";
import { PLUGIN_COMMANDS } from "./plugin/commands.ts";
import { Kubectl, KubectlError } from "./plugin/kubectl.ts";

const text = { type: "string" } as const;
/** kubectl's own flags, which are passed on to every kubectl call. */
const KUBECTL_FLAGS = {
  namespace: { ...text, short: "n" },
  context: text,
  kubeconfig: text,
  cluster: text,
  user: text,
  as: text,
  server: { ...text, short: "s" },
} as const;
const PLUGIN_FLAGS = {
  replica: { type: "boolean", default: false },
  follow: { type: "boolean", short: "f", default: false },
  help: { type: "boolean", short: "h", default: false },
  schedule: text,
  database: text,
  definer: text,
  load: text,
} as const;

const usage = (): string =>
  Object.entries(PLUGIN_COMMANDS).map(([words, { summary, names }]) =>
    `  ${`${words} ${names}`.padEnd(28)}${summary}`
  ).join("\n");

async function main(args: string[]): Promise<number> {
  const { positionals, values } = parseArgs({
    args,
    allowPositionals: true,
    options: { ...KUBECTL_FLAGS, ...PLUGIN_FLAGS },
  });
  const given = positionals.join(" ");
  const [words, command] =
    Object.entries(PLUGIN_COMMANDS).find(([words]) => `${given} `.startsWith(`${words} `)) ?? [];
  const names = positionals.slice(words?.split(" ").length);
  if (values.help || command === undefined || names.length !== command.names.split(" ").length) {
    const out = values.help ? process.stdout : process.stderr;
    out.write(`kubectl mysql [flags of kubectl] …\n${usage()}\n`);
    return values.help ? 0 : 2;
  }
  const flags = (Object.keys(KUBECTL_FLAGS) as (keyof typeof KUBECTL_FLAGS)[])
    .flatMap((name) => values[name] === undefined ? [] : [`--${name}=${values[name]}`]);
  const { database, definer, follow, load, replica, schedule } = values;
  const options = { database, definer, follow, load, replica, schedule };
  const outcome = await command.run(new Kubectl(flags), names, options);
  (outcome.code && !outcome.isResult ? process.stderr : process.stdout).write(outcome.text);
  return outcome.code ?? 0;
}

try {
  process.exitCode = await main(process.argv.slice(2));
} catch (error) {
  const isFailure = error instanceof KubectlError || error instanceof DumpError;
  const isKnown = isFailure ||
    error instanceof TypeError && String(Reflect.get(error, "code")).startsWith("ERR_PARSE_ARGS");
  if (!isKnown) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = isFailure ? 1 : 2;
}
