// The Argo CD health check in deploy/examples, run by the Lua version that Argo CD implements.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import t from "tap";
import { parse } from "yaml";

const configMap = parse(readFileSync("deploy/examples/argocd/argocd-cm.yaml", "utf8"));
const script = parse(configMap.data["resource.customizations"])["mysql.oracle.com/*"]["health.lua"];
const lua = `${String(execFileSync("fixtures/get-package.sh", ["lua", "5.1.5"])).trim()}/bin/lua`;

/** Each condition is `TYPE STATUS REASON`. */
function health(observedGeneration: number | undefined, ...conditions: string[]): string {
  const tables = conditions.map((text) => text.split(" "))
    .map(([type, status, reason]) =>
      `{ type = "${type}", status = "${status}", reason = "${reason}" }`
    );
  const status = `{ observedGeneration = ${
    observedGeneration ?? "nil"
  }, conditions = { ${tables} } }`;
  const input = `obj = { metadata = { generation = 2 }, status = ${status} }
    io.write((function() ${script} end)().status)`;
  return execFileSync(lua, ["-"], { input, encoding: "utf8" });
}

t.test("the health check distinguishes Progressing, Healthy, Degraded and Suspended", async (t) => {
  const ready = "Ready True AllMembersOnline";
  t.equal(health(-1), "Progressing");
  t.equal(health(1, ready), "Progressing");
  t.equal(health(2, ready, "Reconciling True Updating"), "Progressing");
  t.equal(health(2, ready, "Reconciling False Stable", "Stalled False AsExpected"), "Healthy");
  t.equal(health(2, "Ready False ChangeRefused", "Stalled True ChangeRefused"), "Degraded");
  t.equal(health(2, "Ready False NoQuorum"), "Degraded");
  t.equal(health(2, ready, "Degraded True ActionFailing"), "Degraded");
  t.equal(health(2, "Ready False Stopped"), "Suspended");
  t.equal(health(undefined, "Complete True Stored"), "Healthy", "a Backup of an earlier operator");
});
