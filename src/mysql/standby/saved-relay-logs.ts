// Keeps the transactions that the channel has received and not applied, when the channel must be
// removed. They may be the only copy if the source is lost. The relay logs are hard-linked into a
// folder of the data directory, from which they can be replayed.

import { link, mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { z } from "zod";
import { shortHash } from "../../base/hash.ts";
import { parseJson } from "../../base/json.ts";
import { GtidSet } from "../replication/gtid.ts";

const manifestSchema = z.object({
  /** The site's ID. */
  site: z.string(),
  /** `SourceSeen.losses` at the time. After another loss, the GTIDs may mean other transactions. */
  losses: z.number(),
  gtids: z.string(),
  /** The applier's position, in the first of the files. */
  position: z.number(),
  files: z.array(z.string().regex(/^[\w.-]+$/)).min(1),
});

type Manifest = z.infer<typeof manifestSchema>;
export type SavedRelayLogs = Manifest & { readonly folder: string };

/** No database can have a folder of this name, because MySQL encodes the character #. */
const FOLDER_PREFIX = "#received-";
const MANIFEST_FILE = "manifest.json";

const indexOf = (relayLog: string): string => relayLog.replace(/\.\d+$/, ".index");

/** Saves the logs from `file` on. The channel's threads must be stopped. */
export async function saveRelayLogs(
  dataDirectory: string,
  file: string,
  content: Omit<Manifest, "files">,
): Promise<void> {
  const index = await readFile(`${dataDirectory}/${indexOf(file)}`, "utf8");
  const all = index.split("\n").filter((line) => line !== "").map((line) => basename(line));
  if (!all.includes(file)) throw new Error(`the relay log ${file} is not in its index`);
  const files = all.slice(all.indexOf(file));
  const folder = `${dataDirectory}/${FOLDER_PREFIX}${shortHash(JSON.stringify(content))}`;
  const draft = `${dataDirectory}/${FOLDER_PREFIX}draft`;
  await rm(draft, { recursive: true, force: true });
  await mkdir(draft);
  for (const name of files) await link(`${dataDirectory}/${name}`, `${draft}/${name}`);
  await writeFile(`${draft}/${MANIFEST_FILE}`, JSON.stringify({ ...content, files }), {
    flush: true,
  });
  await rm(folder, { recursive: true, force: true });
  await rename(draft, folder);
}

/** Lists the saved logs, those with the most transactions first. */
export async function listSavedRelayLogs(dataDirectory: string): Promise<SavedRelayLogs[]> {
  const saved: SavedRelayLogs[] = [];
  for (const name of await readdir(dataDirectory)) {
    if (!name.startsWith(FOLDER_PREFIX) || name === `${FOLDER_PREFIX}draft`) continue;
    const folder = `${dataDirectory}/${name}`;
    // Another task may be deleting the folder.
    const text = await readFile(`${folder}/${MANIFEST_FILE}`, "utf8").catch(() => "");
    const manifest = manifestSchema.safeParse(parseJson(text)).data;
    if (manifest !== undefined) saved.push({ ...manifest, folder });
  }
  return saved.sort((a, b) => new GtidSet(b.gtids).size - new GtidSet(a.gtids).size);
}

export async function deleteSavedRelayLogs({ files, folder }: SavedRelayLogs): Promise<void> {
  // The manifest goes last, so that an interrupted deletion is repeated.
  for (const name of files) await rm(`${folder}/${name}`, { force: true });
  await rm(folder, { recursive: true, force: true });
}

/** Puts the saved logs where a new channel finds them, and returns the first one's name. */
export async function restoreRelayLogs(
  dataDirectory: string,
  { files, folder }: SavedRelayLogs,
): Promise<string> {
  const [first = ""] = files;
  for (const name of files) {
    await rm(`${dataDirectory}/${name}`, { force: true });
    await link(`${folder}/${name}`, `${dataDirectory}/${name}`);
  }
  const index = files.map((name) => `./${name}\n`).join("");
  await writeFile(`${dataDirectory}/${indexOf(first)}`, index);
  return first;
}
