// The encrypted history of earlier passwords that a Pod leaves on its volume, with real files.

import { mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { EncryptedPasswordHistory } from "../../../../../src/agent/tasks/accounts/password-history.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import { Secret } from "../../../../../src/base/secret.ts";

function pod(volume: string, secrets = { root: "today's", agents: "the agents'" }) {
  let known: readonly string[] = [];
  const login = (user: "root" | "agents") => async () => ({
    user,
    password: new Secret(secrets[user]),
  });
  const history = {
    read: async () => known,
    write: async (passwords: readonly string[]) => void (known = passwords),
  };
  const [account, agents] = [{ login: login("root"), history }, { login: login("agents") }];
  return new EncryptedPasswordHistory({ account, agents, file: join(volume, "kept"), log });
}

const BEFORE = ["the first one", 'it\'s "zwölf"'];

t.test("the next Pod can read the password history, which is encrypted on the volume", async (t) => {
  const volume = t.testdir({});
  t.strictSame(await pod(volume).read(), [], "a new volume, or one of an earlier version");
  await pod(volume).write(BEFORE);
  t.strictSame(await pod(volume).read(), BEFORE);
  t.notOk(readFileSync(join(volume, "kept")).includes("first"));
  t.equal(statSync(join(volume, "kept")).mode & 0o777, 0o600);
});

t.test("the history is re-encrypted when the agents' password changes", async (t) => {
  const [volume, secrets] = [t.testdir({}), { root: "today's", agents: "old" }];
  const first = pod(volume, secrets);
  await first.write(BEFORE);
  secrets.agents = "new";
  await first.read();
  t.strictSame(await pod(volume, secrets).read(), BEFORE);
});

t.test("an unreadable history falls back to the current password", async (t) => {
  const volume = t.testdir({});
  await pod(volume, { root: "", agents: "another" }).write(BEFORE);
  t.strictSame(await pod(volume).read(), ["today's", "today's"]);
  t.strictSame(await pod(volume).read(), ["today's", "today's"], "by the Pod after it, too");
  writeFileSync(join(volume, "kept"), "");
  t.strictSame(await pod(volume).read(), ["today's", "today's"], "empty after a power cut");
});

t.test("the history is saved once the volume is writable", async (t) => {
  const volume = join(t.testdir({}), "later");
  const first = pod(volume);
  await first.write(BEFORE);
  mkdirSync(volume);
  t.strictSame(await first.read(), BEFORE);
  t.strictSame(await pod(volume).read(), BEFORE);
});
