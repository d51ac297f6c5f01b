// The signature against the worked examples of AWS's own documentation.

import t from "tap";
import { sha256 } from "../../../src/base/hash.ts";
import { Secret } from "../../../src/base/secret.ts";
import {
  buildSignedHeaders,
  encodeCanonicalQueryString,
} from "../../../src/objectstore/s3-signature.ts";

const with_ = {
  keys: {
    accessKey: "AKIAIOSFODNN7EXAMPLE",
    secretKey: new Secret("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"),
  },
  region: "us-east-1",
  now: Date.UTC(2013, 4, 24),
};
const request = {
  method: "GET",
  host: "examplebucket.s3.amazonaws.com",
  path: "/",
  query: "",
  headers: {},
  bodyHash: sha256(""),
};

t.test("buildSignedHeaders() gives the documented signatures", async (t) => {
  const rows: [string, Partial<typeof request>, string][] = [
    [
      "an object with a header",
      { path: "/test.txt", headers: { range: "bytes=0-9" } },
      "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41",
    ],
    [
      "a listing",
      { query: encodeCanonicalQueryString({ prefix: "J", "max-keys": "2" }) },
      "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7",
    ],
  ];
  for (const [name, changes, signature] of rows) {
    const { authorization } = buildSignedHeaders({ ...request, ...changes }, with_);
    t.equal(authorization?.split("Signature=")[1], signature, name);
  }
});

t.test("buildSignedHeaders() signs the session token of temporary credentials", async (t) => {
  const keys = { ...with_.keys, sessionToken: new Secret("a token") };
  const headers = buildSignedHeaders(request, { ...with_, keys });
  t.equal(headers["x-amz-security-token"], "a token");
  t.match(headers["authorization"], /SignedHeaders=host;.*;x-amz-security-token,/);
});

t.test("encodeCanonicalQueryString() sorts, and encodes what S3 encodes", async (t) => {
  t.equal(
    encodeCanonicalQueryString({ b: "a b/c", a: "ä!'()*~" }),
    "a=%C3%A4%21%27%28%29%2A~&b=a%20b%2Fc",
  );
});
