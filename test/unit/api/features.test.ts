import t from "tap";
import { FEATURE_NAMES, parseFeatures } from "../../../src/api/features.ts";

t.test("parseFeatures accepts all, core and lists", async (t) => {
  const rows: [string, readonly string[]][] = [
    ["all", ["backups", "archive", "applications", "standby", "verify", "dumps"]],
    [" core\n", []],
    ["standby", ["standby"]],
    ["archive, backups ,archive", ["backups", "archive"]],
  ];
  for (const [text, expected] of rows) t.strictSame([...parseFeatures(text)], expected, text);
});

t.test("parseFeatures names the mistake", async (t) => {
  const rows: [string, RegExp][] = [
    ["", /^a feature name is empty: use all, core, or a comma-separated list of backups, archive/],
    [" ", /is empty/],
    ["backups,,verify", /is empty/],
    ["backup", /no feature "backup"/],
    ["backups verify", /no feature "backups verify".*comma-separated/],
    ["constructor", /no feature "constructor"/],
    ["Backups", /"Backups" must be in lower case/],
    ["ALL", /"ALL" must be in lower case/],
    ["all,verify", /all cannot be part of a list/],
    ["core,verify", /core cannot be part of a list/],
    ["archive", /^archive requires backups: add backups to the list$/],
  ];
  for (const [text, expected] of rows) t.throws(() => parseFeatures(text), expected, `"${text}"`);
});

t.test("every combination is accepted unless it has archive or dumps without backups", async (t) => {
  for (let bits = 1; bits < 2 ** FEATURE_NAMES.length; bits++) {
    const names = FEATURE_NAMES.filter((_, index) => bits >> index & 1);
    const text = names.toReversed().join(",");
    if (/archive|dumps/.test(text) && !names.includes("backups")) {
      t.throws(() => parseFeatures(text), /requires backups/, text);
    } else t.strictSame([...parseFeatures(text)], names, text);
  }
});
