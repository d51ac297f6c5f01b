// The alerts and the dashboard of deploy/monitoring: Prometheus accepts the rules, each alert fires
// for its fault and has a section in the manual, and each queried metric exists.

import { execFileSync, spawnSync } from "node:child_process";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import t, { type Test } from "tap";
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

function passesPromtool(t: Test, file: string): void {
  const get = join(ROOT, "fixtures/get-promtool.sh");
  const promtool = execFileSync(get, { encoding: "utf8", timeout: 280_000 }).trim();
  const { status, stdout, stderr } = spawnSync(
    promtool,
    ["test", "rules", file],
    { encoding: "utf8", timeout: 60_000 },
  );
  t.equal(status, 0, `${stdout}${stderr}`);
}

// Guarantee: alerts-fire
t.test("each alert fires for its fault", (t) => {
  const folder = t.testdir({});
  writeFileSync(join(folder, "rules.yaml"), stringify({ groups }));
  const tests = join(folder, "alerts.yaml");
  copyFileSync(join(import.meta.dirname, "alerts.yaml"), tests);
  passesPromtool(t, tests);
  const { tests: played } = parse(read("test/contract/alerts.yaml"));
  type Played = { alert_rule_test: { alertname: string; exp_alerts: object[] }[] };
  const fired = (played as Played[]).flatMap(({ alert_rule_test }) => alert_rule_test)
    .filter(({ exp_alerts }) => exp_alerts.length > 0).map(({ alertname }) => alertname);
  t.strictSame(
    fired.sort(),
    rules.map(({ alert }) => alert).sort(),
    "every alert has a case in which it fires",
  );
  t.end();
});

t.test("the dashboard leaves out a standby operator and a member that catches up", (t) => {
  const { panels } = JSON.parse(read("deploy/monitoring/dashboard.json"));
  const shows = (title: string, labels: string, value: number) => ({
    expr: panels.find((panel: { title: string }) => panel.title === title).targets[0].expr
      .replaceAll(/\$\w+/g, ".*"),
    eval_time: "4m",
    exp_samples: [{ labels, value }],
  });
  const member = (pod: string) => `{namespace="db", clusterName="main", podName="${pod}"}`;
  const series = {
    'workqueue_depth{instance="leader", name="cluster"}': "1x4",
    'workqueue_depth{instance="standby", name="cluster"}': "30x4",
    'leader_election_master_status{instance="leader"}': "1x4",
    'leader_election_master_status{instance="standby"}': "0x4",
    [`mysql_agent_gtid_executed${member("main-0")}`]: "9000+120x4",
    [`mysql_agent_gtid_executed${member("main-1")}`]: "0+2000x4",
    [`mysql_agent_primary${member("main-0")}`]: "1x4",
    [`mysql_agent_primary${member("main-1")}`]: "0x4",
  };
  const test = {
    interval: "1m",
    input_series: Object.entries(series).map(([series, values]) => ({ series, values })),
    promql_expr_test: [
      shows("Operator: workqueue depth", '{name="cluster"}', 1),
      shows("Transactions per second", '{namespace="db", clusterName="main"}', 2),
    ],
  };
  const folder = t.testdir({ "panels.yaml": stringify({ tests: [test] }) });
  passesPromtool(t, join(folder, "panels.yaml"));
  t.end();
});

t.test("kubectl kustomize renders deploy/monitoring", (t) => {
  const folder = join(ROOT, "deploy/monitoring");
  const { kubectl } = kubernetesBinaries();
  const text = execFileSync(kubectl, ["kustomize", folder], { encoding: "utf8" });
  const kinds = parseAllDocuments(text).map((document) => document.get("kind"));
  t.strictSame(kinds, ["ConfigMap", "PodMonitor", "PodMonitor", "PrometheusRule"]);
  t.end();
});

t.test("each alert has a section in the manual", (t) => {
  const headings = [...read("deploy/docs/monitoring.md").matchAll(/^### (MySQL\w+)$/gm)]
    .map(([, name]) => name);
  t.strictSame(headings, rules.map(({ alert }) => alert));
  t.end();
});

t.test("the alerts and the dashboard query only documented metrics", (t) => {
  const pages = read("deploy/docs/reference/metrics.md") + read("src/runtime/README.md");
  const known = new Set([...pages.matchAll(/`(\w+)`(?=,| \|)/g)].map(([, name]) => name));
  const asked =
    [...rules.map(({ expr }) => expr).join(), ...[read("deploy/monitoring/dashboard.json")]]
      .join("").match(/\b(?:mysql|controller_runtime|workqueue|leader_election)_\w+/g) ?? [];
  t.ok(asked.length > 15);
  t.strictSame(asked.filter((name) => !known.has(name)), []);
  t.end();
});
