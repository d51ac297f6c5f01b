// contract/mysql-accounts.test.ts checks that a server accepts these hashes and computes the same.

import { createHash } from "node:crypto";
import t from "tap";
import {
  hashPassword,
  passwordMatchesHash,
  SHA2_PLUGIN,
} from "../../../../src/mysql/accounts/password-hash.ts";

t.test("a hash matches its password only, and needs no escaping", (t) => {
  for (const length of [1, 31, 32, 33, 128]) {
    const bytes = createHash("shake256", { outputLength: length }).update(`${length}`).digest();
    const password = bytes.toString("latin1");
    const hash = hashPassword(password, "seed");
    t.match(hash, /^\$A\$005\$[./\w]{63}$/);
    t.equal(passwordMatchesHash(SHA2_PLUGIN, hash, password), true);
    t.equal(passwordMatchesHash(SHA2_PLUGIN, hash, password.slice(1)), false);
  }
  t.not(hashPassword("pw", "one"), hashPassword("pw", "another"));
  t.throws(() => hashPassword("x".repeat(257), ""), /at most 256 bytes/);
  t.end();
});

t.test("passwordMatchesHash() checks mysql_native_password, and gives no verdict on unknown formats", (t) => {
  const native = "*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19";
  t.equal(passwordMatchesHash("mysql_native_password", native, "password"), true);
  t.equal(passwordMatchesHash("mysql_native_password", native, "another"), false);
  t.equal(passwordMatchesHash(SHA2_PLUGIN, "", "pw"), false, "no password at all");
  t.equal(passwordMatchesHash(SHA2_PLUGIN, "$B$00A$unknown", "pw"), undefined);
  t.equal(passwordMatchesHash("sha256_password", "$5$unknown", "pw"), undefined);
  t.end();
});
