// The minimal image on Node.js: its files, its permissions and its refusals. It needs no cluster.

import { readdirSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { checkMinimalImage, probe } from "./minimal-image.ts";
import { unpackImage } from "./unpacked-image.ts";

t.test("the minimal image on Node.js", async (t) => {
  const image = await unpackImage(t, "operator-minimal");
  checkMinimalImage(t, image, { runtime: "node", denied: "ERR_ACCESS_DENIED", unrestricted: [] });

  t.test("the operator starts from the compile cache, and cannot write to it", async (t) => {
    // The command loads its code and then exits, because it finds no kubeconfig.
    const command = [...image.entrypoint, "operator", "--mysql-agent-image=full"];
    const { stderr } = await image.run(command, { NODE_DEBUG_NATIVE: "COMPILE_CACHE" });
    t.match(stderr, /src\/commands\/operator\/run\.ts was accepted/);
    t.strictSame(stderr.match(/.*was (rejected|not initialized).*/g), null);

    const cache = "/var/cache/node";
    const [folder = ""] = readdirSync(join(image.root, cache));
    const [entry = ""] = readdirSync(join(image.root, cache, folder));
    const files = ["new", `${folder}/new`, `${folder}/${entry}`].map((name) => `${cache}/${name}`);
    const [, ...writes] = await probe(image, image.entrypoint.slice(0, -1), ...files);
    t.strictSame(writes, ["EACCES", "EACCES", "EACCES"]);
  });
});
