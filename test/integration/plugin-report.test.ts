// `kubectl mysql report` with the real kubectl, API server and operator. No node runs, so
// unit/plugin/report covers the logs.

import { execFile } from "node:child_process";
import { dirname } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import t from "tap";
import { parse } from "yaml";
import { pods } from "../../src/api/kinds.ts";
import { kubectl } from "../contract/release.ts";
import { waitFor, World } from "./operator-world.ts";

t.setTimeout(600_000);
const timeout = 180_000;
const SECRET = "hunter2";

t.test("a report has no planted value, and needs neither all CRDs nor all permissions", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("report");
  const { dir, kubeconfig } = world.server;
  const flags = [`--kubeconfig=${kubeconfig}`, `--cache-dir=${dir}/cache`, "-n", namespace];
  const env = { ...process.env, PATH: `${dirname(kubectl)}:${process.env["PATH"]}` };
  const run = async (program: string, line: string) =>
    (await promisify(execFile)(program, [...line.split(" "), ...flags], { env, timeout })).stdout;
  const report = (more = "") =>
    run(process.execPath, `src/commands/kubectl-mysql.ts report main -${more}`);

  const operator = world.operator(t);
  await world.create(namespace, {
    members: 1,
    mysqld: { init_connect: `SET @a = '${SECRET}'`, max_connections: 500 },
    sidecars: [{
      name: "side",
      image: "side:1",
      args: [SECRET],
      env: [{ name: "A", value: SECRET }],
    }],
  });
  await waitFor(
    "the Pod exists",
    timeout,
    async () =>
      (await world.list(pods, namespace)).some(({ metadata }) => metadata.name === "main-0") ||
      "no Pod",
  );
  await world.pretendOnline(namespace, "main-0", { archive: `cannot store ${SECRET}` });
  await operator.stop();
  await run(kubectl, "delete crd mysqlusers.mysql.oracle.com --ignore-not-found");

  const text = await report();
  t.notMatch(text, SECRET);
  const { missing, objects, versions } = parse(text);
  t.match(versions.kubernetes, /^v1\./);
  t.has(objects, [{ spec: { mysqld: { max_connections: 500 } } }, { kind: "StatefulSet" }]);
  t.match(text, "serverVersion: 9.7.4");
  t.equal(missing["mysqlusers.mysql.oracle.com"], "not installed");

  await run(kubectl, "create role pods --verb=list --resource=pods");
  await run(kubectl, "create rolebinding pods --role=pods --user=viewer");
  await waitFor(
    "the role applies",
    timeout,
    () => run(kubectl, "auth can-i list pods --as=viewer").then(() => true as const, String),
  );
  t.has(parse(await report(" --as=viewer")), {
    missing: { "events": "forbidden", "log main-0/mysql": "forbidden" },
    objects: [{ kind: "Pod" }],
  });
});
