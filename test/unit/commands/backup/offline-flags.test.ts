// The command lines of `backup list` and `backup extract`, which need no flag of a Pod.

import { readFileSync } from "node:fs";
import t from "tap";
import {
  parseCommandLine,
  type ParsedCommand,
  UsageError,
} from "../../../../src/commands/config.ts";
import { backupExtractFlagDefinitions } from "../../../../src/commands/backup/offline-flags.ts";

function parse(line: string, env: Record<string, string> = {}): ParsedCommand {
  return parseCommandLine({ args: ["backup", ...line.split(" ")], env, readFile: () => undefined });
}

t.test("list and extract take values from flags, the environment and defaults", async (t) => {
  t.has(parse("list --bucket b"), {
    type: "backupList",
    config: { region: "us-east-1", credentials: "~/.aws/credentials", logFormat: "text" },
  });
  const env = { AWS_PROFILE: "dr", AWS_REGION: "auto", AWS_SHARED_CREDENTIALS_FILE: "/c" };
  t.has(parse("list --bucket b --force-path-style --prefix /a/b/ --key-file k1,k2", env), {
    config: {
      profile: "dr",
      region: "auto",
      credentials: "/c",
      forcePathStyle: true,
      prefix: "a/b",
      keyFiles: ["k1", "k2"],
    },
  });
  t.has(parse("extract --folder . --location a/backups/b/manifest.json --output o"), {
    type: "backupExtract",
    config: { location: "a/backups/b", output: "o", until: "" },
  });
});

t.test("the error for an invalid command line names the flag", async (t) => {
  const rows: [string, RegExp][] = [
    ["list", /either --bucket or --folder/],
    ["list --bucket b --folder f", /either --bucket or --folder/],
    ["list --folder f --endpoint e", /need --bucket/],
    ["list --bucket s3://b/team", /--bucket is invalid: .*--prefix/],
    ["list --bucket b --endpoint https://id:hunter2@host", /^(?!.*hunter2).*--endpoint is invalid/],
    ["list --bucket b --prefix ../x", /--prefix is invalid/],
    ["list --bucket b --secret-key=hunter2", /^(?!.*hunter2)Unknown flag --secret-key/],
    ["list --bucket b --key-file a --key-file=b", /separate several files with commas/],
    ["extract --bucket b --output o", /--location is invalid: it is required/],
    ["extract --bucket b --location l", /--output is invalid: it is required/],
    ["lsit", /expected one of .*list, extract/],
  ];
  for (const [line, message] of rows) {
    t.throws(() => parse(line), { constructor: UsageError, message }, line);
  }
});

t.test("--help names every flag", async (t) => {
  for (const { name } of Object.values(backupExtractFlagDefinitions)) {
    t.match(parse("extract --help"), { text: `--${name} ` });
  }
  t.match(parse("--help"), { text: "backup list --help" });
});

t.test("the commands in backup-format.md are valid", async (t) => {
  const path = new URL("../../../../deploy/docs/reference/backup-format.md", import.meta.url);
  const blocks = readFileSync(path, "utf8").matchAll(/```sh\nmysql-operator backup ([^`]*)\n```/g);
  const types = [...blocks].map(([, line = ""]) => parse(line.replace(/ \\\n */g, " ")).type);
  t.strictSame(types, ["backupList", "backupExtract"]);
});
