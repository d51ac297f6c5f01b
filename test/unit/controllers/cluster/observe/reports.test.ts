// An agent's pending settings are valid only for the current configuration. Kubernetes updates a
// mounted ConfigMap up to two minutes late, so a reverted change could otherwise restart a member.

import t from "tap";
import {
  hashConfigTexts,
  ROOT_PASSWORD_SETTING_NAME,
} from "../../../../../src/api/agent/instance-report.ts";
import { dropPendingSettingsOfOutdatedConfig } from "../../../../../src/controllers/cluster/observe/reports.ts";
import { aReport } from "../builders.ts";

t.test("pending settings that were computed from an outdated configuration are dropped", async (t) => {
  const now = { settings: "{}", userText: "[mysqld]" };
  const pending = ["max_connections", ROOT_PASSWORD_SETTING_NAME];
  const rows: [string, string | undefined, string[]][] = [
    [
      "computed from the current configuration",
      hashConfigTexts(now.settings, now.userText),
      pending,
    ],
    ["computed from another my.cnf", hashConfigTexts(now.settings, ""), [
      ROOT_PASSWORD_SETTING_NAME,
    ]],
    ["computed from other settings", hashConfigTexts("{ }", now.userText), [
      ROOT_PASSWORD_SETTING_NAME,
    ]],
    ["an agent that reports no configuration hash", undefined, pending],
  ];
  for (const [name, pendingBy, expected] of rows) {
    const report = aReport({ pending, ...(pendingBy && { pendingBy }) });
    const reports = dropPendingSettingsOfOutdatedConfig(
      new Map([["main-0", report]]),
      hashConfigTexts(now.settings, now.userText),
    );
    t.strictSame(reports.get("main-0")?.pending, expected, name);
  }
  const none = aReport({ pendingBy: hashConfigTexts("", "") });
  t.strictSame(
    dropPendingSettingsOfOutdatedConfig(new Map([["main-0", none]]), hashConfigTexts("", "")).get(
      "main-0",
    ),
    none,
    "no my.cnf",
  );
});
