// A User's script and password, as people save them: the clean text, or an error with the cause.

import { isUtf8 } from "node:buffer";
import t from "tap";
import { ApplicationReferences } from "../../../../../src/agent/tasks/applications/references.ts";
import { identity } from "../../builders.ts";

const VERSION = { name: "own", uid: "1", resourceVersion: "2" };

function referencesTo(object: object) {
  const client = { of: () => ({ get: async () => ({ metadata: VERSION, ...object }) }) };
  return new ApplicationReferences({ client, identity: identity(0) } as never);
}

/** Stores the file as kubectl does. */
function readScript(file: Buffer) {
  const configMap = isUtf8(file)
    ? { data: { key: file.toString() } }
    : { binaryData: { key: file.toString("base64") } };
  return referencesTo(configMap).readScript({ configMap: "init", key: "key" });
}

function readPassword(file: Buffer) {
  const secret = { data: { password: file.toString("base64") } };
  return referencesTo(secret).readPassword({ secret: VERSION } as never);
}

t.test("a script is read unchanged, or refused", async (t) => {
  const sql = "INSERT t VALUES ('Müller');";
  t.equal(await readScript(Buffer.from(`\ufeff${sql}`)), sql);
  t.equal(await readScript(Buffer.from("DO '\ufffd';")), "DO '\ufffd';");
  const others = {
    "Latin-1": Buffer.from(sql, "latin1"),
    "UTF-16": Buffer.from(`\ufeff${sql}`, "utf16le"),
    "UTF-16 without a mark": Buffer.from("DO 1;", "utf16le"),
  };
  for (const [name, file] of Object.entries(others)) {
    await t.rejects(readScript(file), /ConfigMap init is not UTF-8/, name);
  }
});

t.test("a password with a byte order mark is refused", async (t) => {
  t.equal((await readPassword(Buffer.from("secret\r\n"))).password.reveal(), "secret");
  await t.rejects(readPassword(Buffer.from("\ufeffsecret\r\n")), /without a byte order mark/);
});
