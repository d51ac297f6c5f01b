// The entry point of the kubectl plugin: `kubectl mysql` runs the program kubectl-mysql.

import process from "node:process";
import { parseArgs } from "node:util";
import { DumpError } from "../mysql/dump/error.ts";
import type { SearchJobs } from "../plugin/archive/changes.ts";
import { PLUGIN_COMMANDS } from "../plugin/commands.ts";
import { Kubectl, KubectlError } from "../plugin/kubectl.ts";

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
  replica: { type: "boolean" },
  member: text,
  yes: { type: "boolean", short: "y" },
  follow: { type: "boolean", short: "f" },
  help: { type: "boolean", short: "h" },
  schedule: text,
  database: { ...text, multiple: true },
  rename: { ...text, multiple: true },
  strict: { type: "boolean" },
  "allow-incomplete": { type: "boolean" },
  "allow-inexact": { type: "boolean" },
  definer: text,
  load: text,
  keep: text,
  since: text,
  match: text,
  into: text,
  "in-place": { type: "boolean" },
} as const;

const usage = (): string =>
  Object.entries(PLUGIN_COMMANDS).map(([words, { flags, names, summary }]) =>
    `  ${`${words} ${names}`.padEnd(28)}${summary}` +
    (flags ? `\n${" ".repeat(30)}--${flags.join(", --")}` : "")
  ).join("\n");

async function loadJobs(): Promise<SearchJobs> {
  const { renderSearchJob } = await import("../controllers/jobs/search-job.ts");
  const { jobOutcome } = await import("../controllers/jobs/storage-job.ts");
  return { render: renderSearchJob, outcomeOf: (job, pods) => jobOutcome(job, pods, "search") };
}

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
  const accepted = command.flags?.map((flag) => flag.split(" ")[0]);
  const refused = accepted &&
    Object.keys(values).find((name) => name in PLUGIN_FLAGS && !accepted.includes(name));
  if (refused !== undefined) {
    process.stderr.write(`${words} does not take --${refused}\n`);
    return 2;
  }
  const flags = (Object.keys(KUBECTL_FLAGS) as (keyof typeof KUBECTL_FLAGS)[])
    .flatMap((name) => values[name] === undefined ? [] : [`--${name}=${values[name]}`]);
  const outcome = await command.run(new Kubectl(flags), names, { ...values, loadJobs });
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
