// The alerts and the dashboard of deploy/monitoring: Prometheus takes the rules, each fires for its fault, each metric exists,
// and each alert has its part of the page.

import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import t from "tap";
import { parse, parseAllDocuments, stringify } from "yaml";
import { kubernetesBinaries } from "../../fixtures/apiserver/binaries.ts";

t.setTimeout(300_000);
const ROOT = resolve(import.meta.dirname, "../..");
const read = (path: string) => readFileSync(join(ROOT, path), "utf8");
const { groups } = parse(read("deploy/monitoring/alerts.yaml")).spec;
const rules = groups.flatMap((group: { rules: object[] }) => group.rules) as {
  alert: string;
  expr: string;
}[];

t.test("each alert fires for its fault", (t) => {
  const get = join(ROOT, "fixtures/get-promtool.sh");
  const promtool = execFileSync(get, { encoding: "utf8", timeout: 280_000 }).trim();
  const folder = t.testdir({});
  writeFileSync(join(folder, "rules.yaml"), stringify({ groups }));
  const tests = join(folder, "alerts.yaml");
  copyFileSync(join(import.meta.dirname, "alerts.yaml"), tests);
  const { status, stdout, stderr } = spawnSync(
    promtool,
    ["test", "rules", tests],
    { encoding: "utf8", timeout: 60_000 },
  );
  t.equal(status, 0, `${stdout}${stderr}`);
  const { tests: played } = parse(read("test/contract/alerts.yaml"));
  type Played = { alert_rule_test: { alertname: string; exp_alerts: object[] }[] };
  const fired = (played as Played[]).flatMap(({ alert_rule_test }) => alert_rule_test)
    .filter(({ exp_alerts }) => exp_alerts.length > 0).map(({ alertname }) => alertname);
  t.strictSame(fired.sort(), rules.map(({ alert }) => alert).sort(), "each is played");
  t.end();
});

t.test("kubectl renders the folder", (t) => {
  const folder = join(ROOT, "deploy/monitoring");
  const { kubectl } = kubernetesBinaries();
  const text = execFileSync(kubectl, ["kustomize", folder], { encoding: "utf8" });
  const kinds = parseAllDocuments(text).map((document) => document.get("kind"));
  t.strictSame(kinds, ["ConfigMap", "PodMonitor", "PodMonitor", "PrometheusRule"]);
  t.end();
});

t.test("each alert is explained", (t) => {
  const headings = [...read("deploy/docs/monitoring.md").matchAll(/^### (MySQL\w+)$/gm)]
    .map(([, name]) => name);
  t.strictSame(headings, rules.map(({ alert }) => alert));
  t.end();
});

t.test("alerts and dashboard ask for metrics that exist", (t) => {
  const known = new Set(
    [...read("deploy/docs/reference/metrics.md").matchAll(/`(\w+)`(?=,| \|)/g)]
      .map(([, name]) => name),
  );
  const asked =
    [...rules.map(({ expr }) => expr).join(), ...[read("deploy/monitoring/dashboard.json")]]
      .join("").match(/\b(?:mysql|controller_runtime|workqueue|leader_election)_\w+/g) ?? [];
  t.ok(asked.length > 15);
  t.strictSame(asked.filter((name) => !known.has(name)), []);
  t.end();
});
