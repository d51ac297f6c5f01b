// The checks that the minimal image must pass on both runtimes.

import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import { contentsOf, filesOf, MINIMAL_PURPOSES } from "../../scripts/image/contents.ts";
import type { UnpackedImage } from "./unpacked-image.ts";

/** Tries to start the runtime and to write files, and prints how each attempt ended. */
const PROBE = `
  import { spawn } from "node:child_process";
  import { once } from "node:events";
  import { writeFileSync } from "node:fs";
  import process from "node:process";
  const [program, ...files] = process.argv.slice(2);
  const attempts = [
    () => once(spawn(program, ["--version"], { stdio: "inherit" }), "exit"),
    ...files.map((file) => () => writeFileSync(file, "")),
  ];
  const outcomes = attempts.map((attempt) =>
    Promise.try(attempt).then(() => "done", (error) => error.code ?? error.name)
  );
  console.log((await Promise.all(outcomes)).join());
`;

const KUBECONFIG_WITH_PLUGIN = {
  "current-context": "test",
  contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
  clusters: [{ name: "test", cluster: { server: "https://127.0.0.1:1" } }],
  users: [{
    name: "test",
    user: {
      exec: {
        apiVersion: "client.authentication.k8s.io/v1",
        command: "/usr/local/bin/get-token",
        interactiveMode: "Never",
      },
    },
  }],
};

/**
 * Runs a script in the image's /tmp, which tries to start a process and to write these files.
 * `runtime` is the runtime and its flags. Returns "done" or the error's code for each attempt.
 */
export async function probe(
  image: UnpackedImage,
  runtime: readonly string[],
  ...files: string[]
): Promise<string[]> {
  writeFileSync(join(image.root, "tmp/probe.mjs"), PROBE);
  const { stderr, stdout } = await image.run(
    [...runtime, "/tmp/probe.mjs", runtime[0] ?? "", ...files],
  );
  return (stdout.trim().split("\n").at(-1) || stderr).split(",");
}

export function checkMinimalImage(
  t: Test,
  image: UnpackedImage,
  { denied, runtime, unrestricted }: { runtime: string; denied: string; unrestricted: string[] },
): void {
  const program = `/usr/local/bin/${runtime}`;

  t.test("it holds one program, and only the operator's code", async (t) => {
    t.strictSame(contentsOf(image.listing, MINIMAL_PURPOSES).useless, []);
    const files = filesOf(image.listing);
    const programs = files.filter(({ isExecutable, name }) => isExecutable && !/\.so\b/.test(name));
    t.strictSame(programs.map(({ name }) => `/${name}`), [program]);
    const foreign =
      /mysql2|mysqlsh|^app\/src\/(agent|plugin|backup|objectstore|kubectl|run-(?!op))/;
    t.strictSame(files.filter(({ name }) => foreign.test(name)), []);
    const packages = ["croner", "undici", "yaml", "zod"];
    t.strictSame(readdirSync(join(image.root, "app/node_modules")).toSorted(), packages);

    const namesIn = (holder: string) =>
      image.bill.filter(({ within }) => within === holder).map(({ name }) => name);
    const listed = namesIn("mysql-operator-minimal");
    t.strictSame(listed.filter((name) => !name.startsWith("lib")), [runtime, ...packages]);
    t.ok(listed.includes("libc6") && namesIn(runtime).includes("v8"), "the bill of materials");
  });

  t.test("starting a process and writing a file both fail", async (t) => {
    const runtimeFlags = image.entrypoint.slice(0, -1);
    t.strictSame(await probe(image, runtimeFlags, "/tmp/new"), [denied, denied]);
    t.strictSame(readdirSync(join(image.root, "tmp")), ["probe.mjs"]);
    t.strictSame(
      await probe(image, [program, ...unrestricted], "/tmp/new"),
      ["done", "done"],
      "both succeed without the entrypoint's flags",
    );
    t.ok(existsSync(join(image.root, "tmp/new")));
  });

  t.test("it refuses what needs the full image, and names the remedy", async (t) => {
    writeFileSync(join(image.root, "tmp/kubeconfig"), JSON.stringify(KUBECONFIG_WITH_PLUGIN));
    const rows: [string, number, RegExp][] = [
      ["agent run", 2, /^The minimal image runs only the operator: run "agent" from the full/],
      ["backup list", 2, /^The minimal image runs only the operator: run "backup" from the full/],
      ["operator", 2, /^The agents' image is not set, .*: set --mysql-agent-image or OPERATOR_/],
      [
        "operator --mysql-agent-image=full --kubeconfig=/tmp/kubeconfig",
        1,
        /^\{.*get-token cannot be run, .*the minimal image starts no processes\); use a token/,
      ],
    ];
    for (const [command, status, stderr] of rows) {
      const inPod = { POD_NAME: "operator-0", POD_NAMESPACE: "operator" };
      const result = await image.run([...image.entrypoint, ...command.split(" ")], inPod);
      t.match(result, { status, stderr }, command);
    }
  });
}
