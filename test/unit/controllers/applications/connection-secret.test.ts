// What the operator corrects in a connection Secret, and what it leaves alone.

import t from "tap";
import { userSpecSchema } from "../../../../src/api/application/user.ts";
import { Secret } from "../../../../src/base/secret.ts";
import {
  planSecretUpdate,
  renderConnectionSecret,
  type Trust,
} from "../../../../src/controllers/applications/connection-secret.ts";
import { classifyUserSecrets } from "../../../../src/controllers/applications/user-secrets.ts";
import { decodeSecret, encodeSecretPatch } from "../../../../src/controllers/secret-data.ts";
import { generateAuthority } from "../../../../src/pki/certificates.ts";

const [OLD, NEW] = [generateAuthority(0).certificate, generateAuthority(0).certificate];
const HOST = "main-primary.db.svc";
const object = {
  apiVersion: "mysql.oracle.com/v1alpha1",
  kind: "User",
  metadata: { name: "a", namespace: "db", uid: "1" },
};
const grantsOn = (...names: string[]) => ({
  grants: names.map((database) => ({ database, access: "Owner" })),
});
const userWith = (spec: object) => ({
  object,
  name: "a",
  spec: userSpecSchema.parse({ cluster: { name: "main" }, ...grantsOn("shop"), ...spec }),
});

function stored(edits: object = {}, spec: object = {}) {
  const { stringData, ...secret } = renderConnectionSecret(userWith(spec), new Secret("p"), {
    ca: OLD,
  });
  return {
    ...secret,
    data: encodeSecretPatch({ ...stringData, ...edits }) as Record<string, string>,
  };
}

t.test("derived keys follow the spec, the password and the CA", async (t) => {
  const rows: [edits: object, spec: object, Partial<Trust>, changed: object | undefined][] = [
    [{ own: "x" }, {}, {}, undefined],
    [{}, grantsOn("other", "shop"), {}, undefined],
    [{}, grantsOn("other"), {}, { database: "other", uri: `mysql://a:p@${HOST}:3306/other` }],
    [{ password: "?/@\n" }, {}, {}, { uri: `mysql://a:%3F%2F%40@${HOST}:3306/shop` }],
    [
      { uri: "mysql+x://a:old@h/d?tls=1", host: "proxy" },
      {},
      {},
      { uri: "mysql+x://a:p@proxy:3306/shop?tls=1" },
    ],
    [
      { jdbcUrl: "jdbc:mysql://h:1/d?ca=/a" },
      {},
      {},
      { jdbcUrl: `jdbc:mysql://${HOST}:3306/shop?ca=/a` },
    ],
    [{ readHost: "" }, {}, {}, { readHost: "main-readable.db.svc" }],
    [{}, {}, { ca: "" }, undefined],
    [{}, {}, { ca: NEW, isChanging: true }, { certificates: OLD + NEW }],
    [{ certificates: OLD + NEW }, {}, { ca: NEW }, { certificates: NEW }],
  ];
  for (const [edits, spec, trust, expected] of rows) {
    const update = planSecretUpdate(userWith(spec), stored(edits), { ca: OLD, ...trust });
    const changed = decodeSecret(update?.body as never);
    if (expected === undefined) t.equal(update, undefined);
    else t.has(changed, expected);
    t.equal(changed["password"], undefined);
  }
});

t.test("mysql2Uri verifies the server with the Secret's certificates", async (t) => {
  const verified = (ca: string) => ({ rejectUnauthorized: true, ca });
  const unverified = { rejectUnauthorized: false };
  const having = (ssl: object) => ({
    mysql2Uri: `mysql://a:p@${HOST}:3306/shop?ssl=${encodeURIComponent(JSON.stringify(ssl))}`,
  });
  const own = { ...verified(OLD), cert: "own" };
  const rows: [string, edits: object, Partial<Trust>, ssl: object][] = [
    ["a new Secret", {}, {}, verified(OLD)],
    ["a Secret of 0.6.0", having(unverified), {}, verified(OLD)],
    ["the CA changes", {}, { ca: NEW, isChanging: true }, verified(OLD + NEW)],
    ["the CA has changed", {}, { ca: NEW }, verified(NEW)],
    ["the CA's Secret is missing", {}, { ca: "" }, verified(OLD)],
    ["no CA", {}, { ca: undefined }, unverified],
    ["a self-signed member", having(unverified), { isPartial: true }, unverified],
    ["a proxy", { host: "proxy" }, {}, unverified],
    ["the user's options", having(own), { ca: NEW }, own],
  ];
  for (const [title, edits, trust, ssl] of rows) {
    const live = stored(edits);
    const update = planSecretUpdate(userWith({}), live, { ca: OLD, ...trust });
    const data = { ...live.data, ...(update?.body as typeof live | undefined)?.data };
    const mysql2Uri = Buffer.from(data["mysql2Uri"] ?? "", "base64").toString();
    t.strictSame(JSON.parse(new URL(mysql2Uri).searchParams.get("ssl") ?? ""), ssl, title);
  }
});

t.test("only the labels that came from the spec are removed", async (t) => {
  const live = stored({}, { secret: { labels: { old: "1" } } });
  Object.assign(live.metadata.labels!, { foreign: "1" });
  const update = planSecretUpdate(userWith({ secret: { labels: { new: "1" } } }), live, {
    ca: OLD,
  });
  t.strictSame((update?.body as typeof live).metadata.labels, { old: null, new: "1" });
});

t.test("a Secret that cannot be updated is reported, and is unready only if it is wrong", async (t) => {
  const classify = (outdated: string[]) =>
    classifyUserSecrets(userWith({}), {
      connection: stored({ host: "proxy" }),
      own: undefined,
      refused: { cause: "forbidden", outdated },
    });
  t.match(classify(["uri"]).problem, {
    reason: "ReferenceMissing",
    message: /update uri .*forbidden/,
  });
  t.match(classify([]), { problem: undefined, warnings: [/host .* was edited/, /forbidden/] });
});
