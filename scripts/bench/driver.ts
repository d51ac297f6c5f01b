// The line protocol between `bench.sh watch` and its client processes. A client prints:
//
//   version TEXT    at startup
//   synced          when its cache has synced
//   seen COUNT      when the marker Pod changes: the number of changes since the last such line
//   digest N HASH   in reply to `digest` on stdin: its object count and a hash of keys and versions
//
// A client exits when its stdin closes. CPU and memory are measured from outside.

import { createHash } from "node:crypto";
import process from "node:process";
import { createInterface } from "node:readline";

/** The fields of an object that the benchmark reads. */
export type WatchedObject = {
  metadata?: { namespace?: string; name?: string; resourceVersion?: string };
};

export function say(line: string): void {
  process.stdout.write(line + "\n");
}

/** The command-line arguments that every client gets. */
export function driverArguments(): { kubeconfig: string; namespace: string; marker: string } {
  const [kubeconfig = "", namespace = "", marker = ""] = process.argv.slice(2);
  return { kubeconfig, namespace, marker };
}

/** Returns a function that counts changes and prints the count when the marker Pod changes. */
export function counter(marker: string): (object: WatchedObject) => void {
  let seen = 0;
  return ({ metadata }) => {
    seen++;
    if (metadata?.name !== marker) return;
    say(`seen ${seen}`);
    seen = 0;
  };
}

/** Answers `digest` commands on stdin, and exits the process when stdin closes. */
export function serveCommands(objects: () => readonly WatchedObject[]): void {
  const commands = createInterface({ input: process.stdin });
  commands.on("line", (line) => {
    if (line === "digest") say(`digest ${digest(objects())}`);
  });
  commands.on("close", () => process.exit());
}

/** "COUNT HASH": equal for equal sets of keys and versions, in whatever order. */
export function digest(objects: readonly WatchedObject[]): string {
  const lines = objects.map(({ metadata: meta }) =>
    `${meta?.namespace}/${meta?.name} ${meta?.resourceVersion}\n`
  );
  return `${lines.length} ${createHash("sha256").update(lines.sort().join("")).digest("hex")}`;
}
