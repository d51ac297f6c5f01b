// Shell completion. On Tab, kubectl runs the program kubectl_complete-mysql with the words so far,
// and reads one candidate per line, followed by a directive for the shell.

import { type Commands, defineCommand, type Flags, GLOBAL_FLAGS } from "./cli/command.ts";
import { kubectlFlagsOf, scanCommandLine } from "./cli/parse.ts";
import { CLUSTER_RESOURCE } from "./cluster-commands.ts";
import { createOptionalReader, type Kubectl } from "./kubectl.ts";

export const COMPLETE_ARGUMENT = "__complete";
const OFFER_FILES = ":0\n";
const OFFER_NO_FILES = ":4\n";

export const COMPLETION_COMMAND = defineCommand({
  args: ["[SHELL]"],
  summary: "Print the program that completes on Tab",
  description: "Save it on the PATH as an executable named kubectl_complete-mysql. It is the " +
    "same for every shell, and needs kubectl's own completion.",
  flags: {},
  examples: {
    "Install it": "completion > /usr/local/bin/kubectl_complete-mysql\n" +
      "  chmod +x /usr/local/bin/kubectl_complete-mysql",
  },
  // The script must not use exec or exit, because users source the output of such commands.
  run: () => ({
    text: `#!/bin/sh
case $0 in
  *kubectl_complete-mysql) kubectl mysql ${COMPLETE_ARGUMENT} "$@" ;;
  *) echo "Save this script on the PATH as an executable named kubectl_complete-mysql" >&2 ;;
esac
`,
  }),
});

/** The last word is the one to complete, and may be empty. */
export function complete(
  commands: Commands,
  words: readonly string[],
  createKubectl: (flags: readonly string[]) => Kubectl,
): string {
  const [, inlineFlag, prefix = ""] = /^(?:(--?[\w-]+)=)?(.*)/s.exec(words.at(-1) ?? "") ?? [];
  const typed = [
    ...words.slice(words[0] === "help" ? 1 : 0, -1),
    ...inlineFlag ? [inlineFlag] : [],
  ];
  const { command, options, positionals } = scanCommandLine(commands, typed);
  const flags: Flags = { ...command?.flags, ...GLOBAL_FLAGS };
  const offer = (candidates: readonly string[]): string =>
    candidates.flatMap((one) => one.startsWith(prefix) ? `${one}\n` : []).join("") + OFFER_NO_FILES;
  const open = options.find(({ name, value }) => value === undefined && flags[name]?.value);
  const flag = open && flags[open.name];
  if (typed.includes("--") || inlineFlag && !flag) return offer([]);
  if (flag?.choices) return offer(flag.choices);
  if (!flag && prefix.startsWith("-")) {
    return offer(Object.entries(flags).map(([name, { help }]) => `--${name}\t${help}`));
  }
  if (!flag && !command) {
    const start = positionals.map((word) => `${word} `).join("");
    return offer(
      Object.entries(commands).flatMap(([name, { summary }]) =>
        name.startsWith(start) ? `${name.slice(start.length).split(" ")[0]}\t${summary}` : []
      ),
    );
  }
  const kinds: string[] = (flag?.value ?? command?.args[positionals.length])?.match(/\w+/g) ?? [];
  if (kinds.includes("FILE")) return OFFER_FILES;
  const given = kubectlFlagsOf(options.filter((option) => option !== open));
  const kubectl = createKubectl(["--request-timeout=5s", ...given]);
  const { optional } = createOptionalReader();
  return offer(kinds.flatMap((kind) => {
    const query = queryFor(kind, positionals[0]);
    return (query && optional(kind, () => kubectl.run(query).match(/\S+/g))) ?? [];
  }));
}

/** The kubectl arguments that list the values for a placeholder. */
function queryFor(placeholder: string, cluster: string | undefined): string[] | undefined {
  const list = (
    resource: string,
    path = "metadata.name",
  ): string[] => ["get", resource, `--output=jsonpath={.items[*].${path}}`];
  const only = cluster === undefined ? [] : [`--field-selector=metadata.name=${cluster}`];
  const queries: Record<string, string[]> = {
    CLUSTER: list(CLUSTER_RESOURCE),
    POD: [...list(CLUSTER_RESOURCE, "status.instances[*].name"), ...only],
    HASH: [...list(CLUSTER_RESOURCE, "status.plans[*].hash"), ...only],
    SCHEDULE: list("mysqlbackupschedules.mysql.oracle.com"),
    NAMESPACE: list("namespaces"),
    CONTEXT: ["config", "get-contexts", "--output=name"],
  };
  return queries[placeholder];
}
