// What an agent says of changed settings counts only while it is about the texts of now: Kubernetes brings a ConfigMap to it up
// to two minutes late, and a change that was taken back would restart a member.

import t from "tap";
import {
  hashConfigTexts,
  ROOT_PASSWORD_SETTING_NAME,
} from "../../../../../src/api/agent/instance-report.ts";
import { dropPendingSettingsOfOutdatedConfig } from "../../../../../src/controllers/cluster/observe/reports.ts";
import { aReport } from "../builders.ts";

t.test("dropPendingSettingsOfOutdatedConfig()", async (t) => {
  const now = { settings: "{}", userText: "[mysqld]" };
  const pending = ["max_connections", ROOT_PASSWORD_SETTING_NAME];
  const rows: [string, string | undefined, string[]][] = [
    ["found by the texts of now", hashConfigTexts(now.settings, now.userText), pending],
    ["by another my.cnf", hashConfigTexts(now.settings, ""), [ROOT_PASSWORD_SETTING_NAME]],
    ["by other settings", hashConfigTexts("{ }", now.userText), [ROOT_PASSWORD_SETTING_NAME]],
    ["by an agent that does not say", undefined, pending],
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
