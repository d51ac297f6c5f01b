import t from "tap";
import { findVerifyingCaFile } from "../../../../src/agent/init/trust.ts";
import type { Pod } from "../../../../src/api/kinds.ts";
import { describeCertificateSources } from "../../../../src/controllers/cluster/model/certificate-authority.ts";

const aPod = (name: string) => ({ spec: { volumes: [{ name }] } }) as unknown as Pod;

t.test("a Pod verifies the members while they all have its source of certificates", async (t) => {
  const [generated, given, none] = ["operator-ca", "ssl", "run"];
  const rows: [title: string, own: string, members: string[], wanted: string, boolean][] = [
    ["the default", generated, [generated, generated], generated, true],
    ["no member runs", generated, [], generated, true],
    ["sslSecret", given, [given], given, true],
    ["self-signed certificates", none, [none], none, false],
    ["a change that waits for its window", generated, [generated], none, true],
    ["a Job of the new template meanwhile", generated, [none], generated, false],
    ["a rolling restart to sslSecret", generated, [generated, given], given, false],
    ["its first Pod", given, [generated], given, false],
  ];
  for (const [title, own, members, wanted, verifies] of rows) {
    const spec = wanted === given ? { sslSecret: { name: "tls" } } : {};
    const context = { hasAuthority: wanted === generated, spec: spec as never };
    const sources = describeCertificateSources(members.map(aPod), context);
    await t.test(title, async (t) => {
      const configDirectory = t.testdir({
        [own]: { "ca.crt": "PEM" },
        ...sources && { "certificate-sources": sources },
      });
      const at = (name: string): string => `${configDirectory}/${name}`;
      t.equal(
        findVerifyingCaFile({
          configDirectory,
          caDirectory: at(generated),
          tlsDirectory: at(given),
        }),
        verifies ? at(`${own}/ca.crt`) : undefined,
      );
    });
  }
});
