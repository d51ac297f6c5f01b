// Lets a recreated Pod start although mysqld rejects the user's current settings.
//
// A failed preflight check stops the rolling restart, but a node drain still recreates Pods from the
// current ConfigMaps. So the agent saves the settings of an ONLINE member on its volume, `agent init`
// renders a second option file from them, and initialize.sh uses that file if only it is valid. The
// agent then reports the change as pending, like the agents of the other members.
//
// The settings are used only by the MySQL version that ran with them. Otherwise a refused upgrade
// could convert the data directory.

import { z } from "zod";
import { mysqldVariablesSchema } from "../settings.ts";
import { StateFile } from "./state-file.ts";

const previousSettingsSchema = z.object({
  version: z.string().regex(/^\d+\.\d+\.\d+$/),
  userText: z.string(),
  mysqld: mysqldVariablesSchema,
});

export type PreviousSettings = z.infer<typeof previousSettingsSchema>;

const fileOn = (volumeDirectory: string): StateFile<PreviousSettings> =>
  new StateFile(`${volumeDirectory}/settings.json`, previousSettingsSchema, 0o600);

/** Lists the user's malformed lines. my.cnf omits them, so mysqld cannot reject them itself. */
export const SYNTAX_ERRORS_FILE = "syntax-errors";

export const previousMyCnfName = (version: string): string => `previous-${version}.cnf`;

/** Returns undefined if the file is missing, unreadable or damaged, which must not block a start. */
export async function readPreviousSettings(
  volumeDirectory: string,
): Promise<PreviousSettings | undefined> {
  return await fileOn(volumeDirectory).read().catch(() => undefined);
}

export function writePreviousSettings(
  volumeDirectory: string,
  settings: PreviousSettings,
): Promise<void> {
  return fileOn(volumeDirectory).write(settings);
}

/** Validates like the preflight check. A mysqld that is killed says nothing about the settings. */
export function renderFallBackShellFunction(runDirectory: string): string {
  return `fall_back_to_previous_settings() {
  set -- ${runDirectory}/${previousMyCnfName("*")}
  [ -f "$1" ] || return 0
  version=$(mysqld --version | sed -n 's/.* Ver \\([0-9.]*\\).*/\\1/p')
  previous=${runDirectory}/${previousMyCnfName("$version")}
  [ -f "$previous" ] || return 0
  validate() { mysqld --defaults-file="$1" --persisted-globals-load=OFF --validate-config; }
  if [ ! -s ${runDirectory}/${SYNTAX_ERRORS_FILE} ]; then
    validate ${runDirectory}/my.cnf
    [ $? -eq 1 ] || return 0
  fi
  validate "$previous" || return 0
  echo "initialize: the changed settings are invalid, so mysqld starts with the previous ones" >&2
  mv "$previous" ${runDirectory}/my.cnf
}`;
}
