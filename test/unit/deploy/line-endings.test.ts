// A checkout with Git's usual Windows settings can build the images.

import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import process from "node:process";
import t from "tap";

const ROOT = resolve(import.meta.dirname, "../../..");
const FILES = [
  ".gitattributes",
  "deploy/Dockerfile",
  "deploy/collect-files.sh",
  "deploy/docs/dashboard.png",
];

t.test("core.autocrlf changes neither scripts nor binary files", async (t) => {
  const cwd = mkdtempSync(join(tmpdir(), "line-endings-"));
  t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
  // In a Git hook, the inherited variables would select the project's own index.
  const options = { cwd, env: { PATH: process.env["PATH"] ?? "" }, stdio: "pipe" } as const;
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "core.autocrlf=true", ...args], options);
  for (const file of FILES) {
    writeFileSync(join(cwd, basename(file)), readFileSync(join(ROOT, file)));
  }
  git("init");
  git("add", ".");
  git("checkout-index", "--all", "--prefix=windows/");
  const isChanged = (file: string): boolean =>
    !readFileSync(join(cwd, "windows", basename(file))).equals(readFileSync(join(ROOT, file)));
  t.strictSame(FILES.filter(isChanged), []);
});
