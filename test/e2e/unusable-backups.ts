// Backups that cannot be restored, and a storage that cannot be trusted: each Cluster says why within a minute.

import type { Test } from "tap";
import { makeAuthority, makeCertificate } from "../../fixtures/apiserver/certificates.ts";
import type { S3Server } from "../../fixtures/objectstore/s3-server.ts";
import { changeStored, s3ForPods, secretsOf, storage } from "./backups.ts";
import { condition, getCluster, manifest } from "./database.ts";
import { apply } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { expectWithin } from "./wait.ts";

/** Two backups that no later test needs, because they are damaged in place. */
export type Spoilt = { readonly encrypted: string; readonly readable: string };

export async function saysWhatIsWrong(t: Test, server: S3Server, spoilt: Spoilt): Promise<void> {
  const folder = t.testdir({});
  makeAuthority(folder);
  makeCertificate(folder, "s3", { cn: "s3" });
  const strange = await s3ForPods(t, { port: 9443, certificate: folder });
  changeStored(server, `${spoilt.encrypted}/data/000000`, (data) => {
    data[data.length - 1] = (data.at(-1) ?? 0) ^ 1;
    return data;
  });
  changeStored(
    server,
    `${spoilt.readable}/manifest.json`,
    (data) => Buffer.from(data.toString().replace('"format":1', '"format":9')),
  );
  const from = (path: string, server: S3Server, more: object = {}) => ({
    initFrom: { location: { path, storageProvider: storage(server, "keys"), ...more } },
  });
  const encrypted = { encryptionKeySecret: { name: "encryption" } };
  const rows: [name: string, spec: object, said: RegExp][] = [
    ["damaged", from(spoilt.encrypted, server, encrypted), /data\/000000 is damaged/],
    ["newer", from(spoilt.readable, server, encrypted), /made by a newer version/],
    ["nothing", from("nothing", server), /there is no backup at nothing/],
    ["strange", from(spoilt.readable, strange), /certificate/],
  ];
  const namespace = await restrictedNamespace(t, "unusable");
  await apply(...secretsOf(namespace));
  const began = Date.now();
  await apply(
    ...rows.map(([name, spec]) => manifest({ namespace, name }, { members: 1, ...spec })),
  );
  for (const [name, , said] of rows) {
    await expectWithin(`what is wrong with ${name}`, began + 60_000 - Date.now(), async () => {
      const { message = "" } = condition(await getCluster({ namespace, name }), "Ready") ?? {};
      return said.test(message) || message;
    });
    t.pass(`${name} is told after ${Math.round((Date.now() - began) / 1000)} s`);
  }
}
