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
    [{ uri: "mysql+x://a:old@h/d?tls=1", host: "proxy" }, {}, {}, {
      uri: "mysql+x://a:p@proxy:3306/shop?tls=1",
    }],
    [{ jdbcUrl: "jdbc:mysql://h:1/d?ca=/a" }, {}, {}, {
      jdbcUrl: `jdbc:mysql://${HOST}:3306/shop?ca=/a`,
    }],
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
