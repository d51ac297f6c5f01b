// `backup list` and `backup extract` on a folder: the table, key and credentials files, and the
// output folder.

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import t, { type Test } from "tap";
import { backupCatalogKey, manifestObjectKey } from "../../../src/api/backup/log-archive.ts";
import { encodeManifest } from "../../../src/backup/manifest.ts";
import { openCliBackupStorage, parseCredentials } from "../../../src/backup/offline/access.ts";
import { uploadDataDirectory } from "../../../src/backup/pack.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { type OfflineBackupCommand, parseCommandLine } from "../../../src/commands/config.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { toUploadBody } from "../../../src/objectstore/object-store.ts";
import { deriveEncryptionKey, type EncryptionKey } from "../../../src/base/seal.ts";
import { runOfflineBackupCommand } from "../../../src/commands/backup/offline.ts";
import { UUID } from "./binlog-builder.ts";

const signal = new AbortController().signal;
const KEY = "first line of the encryption key\nsecond line";
const ROOT = "team/db.main.0a1b2c3d";
const PLAIN = `${ROOT}/backups/20260101T030000Z-11111111-a`;
const SEALED = `${ROOT}/backups/20260102T030000Z-22222222-a`;
const SNAPSHOT = `${ROOT}/backups/20260104T030000Z-44444444-a`;
const DUMP = "team/main-shop.20260104050607.sql.gz";
const SQL = "CREATE DATABASE shop;\n-- Dump completed on 2026-01-04\n";

function run(...args: string[]): Promise<string> {
  const command = parseCommandLine({
    args: ["backup", ...args],
    env: {},
    readFile: () => undefined,
  });
  return runOfflineBackupCommand(command as OfflineBackupCommand, { clock, log }, signal);
}

/** Two backups, a failed one, a dump, and an archive whose only chunk is not a binary log. */
async function stage(t: Test) {
  const home = t.testdir({ store: {}, source: { "mysql.ibd": "pages" }, key: KEY });
  const store = new FolderStore(`${home}/store`);
  const put = (key: string, data: Buffer | object) =>
    store.put(
      key,
      toUploadBody(Buffer.isBuffer(data) ? data : Buffer.from(JSON.stringify(data))),
      signal,
    );
  const gtids = `${UUID}:1-10`;
  const backUp = async (folder: string, copiedAt: string, key?: EncryptionKey) => {
    const manifest = {
      format: 1 as const,
      madeBy: "0.1.0",
      cluster: "db/main",
      backup: "nightly",
      instance: "main-1",
      serverVersion: "8.4.6",
      lowerCaseTableNames: 1,
      gtidExecuted: gtids,
      epoch: "e-0",
      copiedAt,
      completeUntil: copiedAt.replace("09Z", "02Z"),
      completedAt: copiedAt,
      ...await uploadDataDirectory(`${home}/source`, { store, folder, key }, signal),
    };
    await put(manifestObjectKey(folder), await encodeManifest(manifest, key));
    await put(backupCatalogKey(folder), { epoch: "e-0", until: copiedAt, gtids });
  };
  await backUp(PLAIN, "2026-01-01T03:00:09Z");
  await backUp(SEALED, "2026-01-02T03:00:09Z", deriveEncryptionKey(KEY));
  await put(`${ROOT}/backups/20260103T030000Z-33333333-a/begun`, {});
  await put(DUMP, gzipSync(SQL));
  await put("team/holiday/backups/photos/manifest.json", {});
  const id = "e-0/20260101000000-0a1b2c3d.000002";
  await put(`${ROOT}/logs/${id}/begin.json`, { format: 1, previous: gtids, log: id });
  await put(`${ROOT}/logs/${id}/000000000000-000000000500`, {});
  const alive = { until: "2026-01-05T00:00:00.250Z", gtids: `${UUID}:1-12`, log: id, bytes: 500 };
  await put(`${ROOT}/logs/e-0/alive`, alive);
  const folder = `--folder=${home}/store`;
  const output = `${home}/out`;
  return {
    home,
    output,
    put,
    async putSnapshot(key?: EncryptionKey) {
      const upload = JSON.parse(readFileSync(`${home}/store/${manifestObjectKey(PLAIN)}`, "utf8"));
      const volumeSnapshot = {
        name: "hourly-1",
        serverUuid: UUID,
        bytes: 7,
        events: [],
        isChecked: false,
      };
      const manifest = { ...upload, format: 3, files: [], chunks: [], volumeSnapshot };
      await put(manifestObjectKey(SNAPSHOT), await encodeManifest(manifest, key));
    },
    list: (...args: string[]) => run("list", folder, ...args),
    extract: (location: string, ...args: string[]) =>
      run("extract", folder, `--location=${location}`, `--output=${output}`, ...args),
  };
}

t.test("the table shows every backup, also without its key, and reads no chunk", async (t) => {
  const { list } = await stage(t);
  const table = await list();
  t.strictSame(table.replace(/\d+ B\b/g, "SIZE").replace(/ {2,}/g, " | ").split("\n"), [
    "Cluster db/main (UID 0a1b2c3d)",
    "LOCATION | TIME | STORED | MYSQL | ENCRYPTED | STATE | RESTORABLE UNTIL",
    `${PLAIN} | 2026-01-01T03:00:09Z | SIZE | 8.4.6 | no | complete | 2026-01-05T00:00:00.250Z`,
    `${SEALED} | 2026-01-02T03:00:09Z | SIZE | - | yes | locked | 2026-01-05T00:00:00.250Z | [1]`,
    `${ROOT}/backups/20260103T030000Z-33333333-a | 2026-01-03T03:00:00Z | SIZE | - | - | incomplete | - | [2]`,
    "[1] the backup's encryption key was not given: add the key's file to --key-file",
    "[2] the backup has no manifest: it is still running, has failed, or is being removed",
    "",
    "Dumps",
    "LOCATION | TIME | STORED | ENCRYPTED",
    `${DUMP} | 2026-01-04T05:06:07Z | SIZE | no`,
  ]);
  const [, head = "", row = ""] = table.split("\n");
  t.equal(row.indexOf("complete"), head.indexOf("STATE"), "the columns are aligned");
  t.equal(await list("--prefix=team/"), table);
  t.match(await list("--prefix=tea"), "No backups were found");
});

t.test("a damaged backup is marked, and the others are still listed", async (t) => {
  const { home, list, put } = await stage(t);
  const backups = async () =>
    JSON.parse(await list("--json", `--key-file=${home}/key`)).clusters[0].backups;
  await put(`${ROOT}/logs/e-0/20260101000000-0a1b2c3d.000002/begin.json`, { format: 2 });
  rmSync(`${home}/store/${PLAIN}/data/000000`);
  t.match(await backups(), [
    { state: "incomplete", problem: "data/000000 is missing", window: undefined },
    { state: "complete", serverVersion: "8.4.6", bytes: 5, problem: /window is unknown.*format 2/ },
  ]);
  await put(manifestObjectKey(PLAIN), Buffer.from('{"format":1,"made'));
  await put(`${SEALED}/data/000000`, {});
  t.match(await backups(), [
    { state: "unusable", problem: "its manifest.json is damaged" },
    { state: "incomplete", problem: "data/000000 has the wrong size" },
  ]);
});

t.test("a key of random bytes is the one that a Job derives, with a warning", async (t) => {
  const folder = t.testdir({ key: Buffer.from("c3ff80e2".repeat(16), "hex") });
  const file = `${folder}/key`;
  const warnings: unknown[] = [];
  const { keys } = await openCliBackupStorage({
    ...{ bucket: undefined, endpoint: undefined, caFile: undefined, forcePathStyle: false },
    ...{ region: "", credentials: "", profile: "", folder, keyFiles: [file], clock },
    log: { ...log, warn: (...record) => warnings.push(record) },
  });
  t.strictSame(keys, [deriveEncryptionKey(readFileSync(file, "utf8"))]);
  t.match(warnings, [[/not UTF-8/, { path: file }]]);
});

t.test("key files may have a final newline, CRLF or a byte order mark", async (t) => {
  const { home, list } = await stage(t);
  const windows = `\ufeff${KEY.replace("\n", "\r\n")}\r\n`;
  writeFileSync(`${home}/another`, "x".repeat(32));
  for (const content of [`${KEY}\n`, windows]) {
    writeFileSync(`${home}/key`, content);
    t.notMatch(await list(`--key-file=${home}/another,${home}/key`), "locked");
  }
  writeFileSync(`${home}/key`, "short");
  await t.rejects(list(`--key-file=${home}/key`), /cannot use --key-file .*has 5 characters/);
  await t.rejects(list("--key-file=the-key-itself"), /^(?!.*the-key-itself).*no such file/);
  await t.rejects(run("list", `--folder=${home}/none`), /cannot use --folder .*does not exist/);
  const bucket = ["--bucket=b", "--endpoint=http://127.0.0.1:1", `--credentials=${home}`];
  await t.rejects(run("list", ...bucket), /needs the files accessKey and secretKey/);
});

t.test("a profile of a credentials file is read however it is laid out", async (t) => {
  let seed = 7;
  const pick = (...texts: string[]) =>
    texts[(seed = seed * 48_271 % 2_147_483_647) % texts.length]!;
  const results = new Set(Array.from({ length: 200 }, () => {
    const space = () => pick("", " ", "\t ");
    const entry = (name: string, value: string) =>
      `${space()}${pick(name, name.toUpperCase())}${space()}=${space()}${value}${
        pick("", " ", " # note")
      }`;
    const text = [
      "[default]",
      entry("aws_secret_access_key", "other"),
      pick("[dr]", "[ dr ] ; note", "[profile dr]"),
      entry("aws_access_key_id", "ID"),
      entry("aws_secret_access_key", "a/b+c#d=="),
      pick("", "# aws_access_key_id = old", "; [old]"),
      entry("aws_session_token", "token="),
      "[dr2]",
      entry("aws_access_key_id", "other"),
    ].join(pick("\n", "\r\n"));
    const { accessKey, secretKey, sessionToken } = parseCredentials(text, "dr");
    return `${accessKey} ${secretKey.reveal()} ${sessionToken?.reveal()}`;
  }));
  t.strictSame([...results], ["ID a/b+c#d== token="]);
  t.throws(() => parseCredentials("[a]\n[b]", "dr"), /set --profile to one of a, b$/);
  t.throws(() => parseCredentials("[dr]\nrole_arn = x", "dr"), /needs aws_access_key_id/);
  t.throws(() => parseCredentials("ID:secret", "dr"), /the file is not an AWS credentials file$/);
});

t.test("extract writes a data directory, and a second run overwrites nothing", async (t) => {
  const { extract, home, output } = await stage(t);
  const printed = await extract(SEALED.slice(5), "--prefix=team", `--key-file=${home}/key`);
  t.match(printed, `Time:     2026-01-02T03:00:02Z\nGTID set: ${UUID}:1-10\n`);
  const names = ["README.txt", "account.sql", "client.cnf", "data", "server.cnf"];
  t.strictSame(readdirSync(output).sort(), names);
  t.strictSame(names.filter((name) => statSync(`${output}/${name}`).mode & 0o077), []);
  t.equal(readFileSync(`${output}/data/mysql.ibd`, "utf8"), "pages");
  t.match(readFileSync(`${output}/server.cnf`, "utf8"), "\nlower-case-table-names=1\n");
  await t.rejects(extract(DUMP), /is not empty .*nothing is overwritten/);
  t.strictSame(readdirSync(output).sort(), names);
});

t.test("extract writes a dump as plain SQL", async (t) => {
  const { extract, output } = await stage(t);
  mkdirSync(`${output}/lost+found`, { recursive: true });
  t.match(await extract(DUMP), `< '${output}/dump.sql'`);
  t.equal(readFileSync(`${output}/dump.sql`, "utf8"), SQL);
});

t.test("a failed extraction names its cause and leaves nothing", async (t) => {
  const { extract, home, output, put } = await stage(t);
  await put("half.sql.gz", gzipSync(SQL.slice(0, 20)));
  await put("cut.sql.gz", gzipSync(SQL).subarray(0, 30));
  await put(`${PLAIN}/data/000000`, {});
  writeFileSync(`${home}/another`, "x".repeat(32));
  const rows: [[string, ...string[]], RegExp][] = [
    [[`${ROOT}/backups/none`], /no complete backup at/],
    [[SEALED], /is encrypted: add its key to --key-file/],
    [[SEALED, `--key-file=${home}/another`], /encrypted with another key/],
    [[PLAIN], /data\/000000 is damaged/],
    [[PLAIN, "--until=latest"], /cannot restore to the latest time: .*is damaged/],
    [[PLAIN, "--until=yesterday"], /neither a time/],
    [[DUMP, "--until=latest"], /leave out --until/],
    [["none.sql.gz"], /no dump at/],
    [["half.sql.gz"], /is incomplete/],
    [["cut.sql.gz"], /truncated or damaged/],
  ];
  for (const [args, cause] of rows) {
    await t.rejects(extract(...args), cause);
    t.strictSame(readdirSync(output), [], args.join(" "));
  }
});

t.test("the sample code in FORMAT.md decrypts a stored backup", async (t) => {
  const { home } = await stage(t);
  const page = readFileSync(
    new URL("../../../src/backup/FORMAT.md", import.meta.url),
    "utf8",
  );
  const code = /```js\n([^`]*)```/.exec(page)?.[1] ?? "";
  const { unseal } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
  const read = (name: string) => readFileSync(`${home}/store/${SEALED}/${name}`);
  const sealed = Buffer.from(JSON.parse(String(read("manifest.json"))).sealed, "base64");
  const { files } = JSON.parse(String(unseal(sealed, "manifest", KEY)));
  t.strictSame(files, [{ path: "mysql.ibd", bytes: 5 }]);
  t.equal(String(unseal(read("data/000000"), "data/000000", KEY)), "pages");
});

t.test("a volume snapshot is listed without a window, and is not extracted", async (t) => {
  const { extract, home, list, output, putSnapshot } = await stage(t);
  const key = deriveEncryptionKey(KEY);
  const rows = [
    [undefined, [], "hourly-1"],
    [key, [`--key-file=${home}/key`], "hourly-1"],
    [key, [], undefined],
  ] as const;
  for (const [sealedWith, flags, name] of rows) {
    await putSnapshot(sealedWith);
    const { backups } = JSON.parse(await list("--json", ...flags)).clusters[0];
    const listed = backups.find(({ location }: { location: string }) => location === SNAPSHOT);
    t.strictSame(
      [listed.state, listed.volumeSnapshot, listed.window],
      ["snapshot", name, undefined],
    );
    t.match(await list(...flags), RegExp(`VolumeSnapshot ${name ?? ".*"}; existence not checked`));
    await t.rejects(extract(SNAPSHOT, ...flags), /is a volume snapshot.*spec.initFrom.backup/);
    t.strictSame(readdirSync(output), []);
  }
});
