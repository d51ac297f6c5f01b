// Which redirects are followed, and the advice for an address that cannot be reached. Pure: nothing is sent.

import t from "tap";
import { classifyNetworkError, resolveSafeRedirect } from "../../../src/objectstore/s3-address.ts";

t.test("a redirect may lead only to the same origin, or to the same bucket at AWS", async (t) => {
  const aws = "https://b.s3.eu-west-1.amazonaws.com/k";
  const rows: [from: string, to: string, isFollowed: boolean][] = [
    [aws, "https://b.s3-eu-west-1.amazonaws.com/k", true],
    [aws, "https://b.s3.dualstack.us-gov-west-1.amazonaws.com/k", true],
    ["https://s3.amazonaws.com/b/k", "https://s3.eu-west-1.amazonaws.com/b/k", true],
    ["https://s3.example.test/b/k", "https://s3.example.test/other/b/k", true],
    [
      "https://b.s3.cn-north-1.amazonaws.com.cn/k",
      "https://b.s3.cn-northwest-1.amazonaws.com.cn/k",
      true,
    ],
    [aws, "http://b.s3.eu-west-1.amazonaws.com/k", false],
    [aws, "https://other.s3.eu-west-1.amazonaws.com/k", false],
    [aws, "https://b.other.s3.amazonaws.com/k", false],
    [aws, "https://s3.amazonaws.com/k", false],
    [aws, "https://b.s3-x.eu-west-1.elb.amazonaws.com/k", false],
    [aws, "https://b.s3.amazonaws.com.example.test/k", false],
    [aws, "https://b.s3.amazonaws.com:8443/k", false],
    ["https://s3.amazonaws.com/b/k", "https://s3.eu-west-1.amazonaws.com/other/k", false],
    ["https://b.s3.example.test/k", aws, false],
    ["https://s3.example.test/b/k", "https://other.example.test/b/k", false],
  ];
  for (const [from, to, isFollowed] of rows) {
    const { host, pathname: path, protocol } = new URL(from);
    const target = resolveSafeRedirect({ host, path, protocol }, new URL(to), "b");
    t.equal(target !== undefined, isFollowed, `${from} to ${to}`);
  }
});

t.test("the advice for a certificate error depends on how the bucket is addressed", async (t) => {
  const mismatch = "Hostname/IP does not match certificate's altnames";
  const rows: [seen: string, bucket: string, forcePathStyle: boolean, RegExp][] = [
    [mismatch, "my.backups", false, /^set forcePathStyle: true, because .* with dots$/],
    [mismatch, "backups", false, /^set forcePathStyle: true/],
    [mismatch, "my.backups", true, /caBundle/],
    ["self-signed certificate", "my.backups", false, /caBundle/],
  ];
  const endpoint = new URL("https://s3.example.test");
  for (const [seen, bucket, forcePathStyle, remedy] of rows) {
    const verdict = classifyNetworkError(seen, { bucket, endpoint, forcePathStyle });
    t.match(verdict, { isTransient: false, remedy }, `${seen}, ${bucket}, ${forcePathStyle}`);
  }
});
