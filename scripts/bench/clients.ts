// The command lines of the clients that `bench.sh watch` compares, and the benchmark's flags.

import { readFileSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { ClientCommand } from "./client-process.ts";
import { NAMESPACE, podName } from "./pods.ts";

export const OURS = "ours";
// Has no target. It shows what lazy parsing saves.
const OURS_PARSED = "ours, all parsed";
export const TYPED = "client-go typed JSON";
const DYNAMIC = "client-go dynamic JSON";
export const PROTOBUF = "client-go protobuf";
export const CLIENT_NODE = "client-node";

const DOCKERFILE = readFileSync(new URL("../../deploy/Dockerfile", import.meta.url), "utf8");

function nodeOf(entrypoint: RegExp): [string, ...string[]] {
  return [
    "env",
    ...DOCKERFILE.match(/\bMALLOC_\w+=\d+/g) ?? [],
    process.execPath,
    ...entrypoint.exec(DOCKERFILE)?.[0].match(/--[^"]+/g) ?? [],
  ];
}

/** Node.js as the full image and the minimal image run it. */
export const NODE = nodeOf(/^ENTRYPOINT .*\/node".*/m);
export const MINIMAL_NODE = nodeOf(/^ENTRYPOINT .*"--permission".*/m);

export type Options = {
  pods: number;
  changes: number;
  runs: number;
  /** The path of the binary built from client-go/. */
  clientGo: string;
  /** The folder into which @kubernetes/client-node was installed. */
  clientNode: string;
};

/** Parses the flags. bench.sh adds the paths of the other clients. */
export function readOptions(): Options {
  const text = (value: string) => ({ type: "string", default: value }) as const;
  const { values } = parseArgs({
    options: {
      pods: text("10000"),
      changes: text("20000"),
      runs: text("5"),
      "client-go": text(""),
      "client-node": text(""),
    },
  });
  const number = (name: "pods" | "changes" | "runs", least: number): number => {
    const value = Number(values[name]);
    if (Number.isInteger(value) && value >= least) return value;
    throw new Error(`--${name} must be an integer of at least ${least}, not "${values[name]}"`);
  };
  return {
    pods: number("pods", 2),
    changes: number("changes", 1),
    runs: number("runs", 1),
    clientGo: values["client-go"],
    clientNode: values["client-node"],
  };
}

/** The full path of a program of this folder. */
export const programOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

/** The command for each client. `cache` is the compile cache directory, as in the image. */
export function clientCommands(
  { clientGo, clientNode }: Options,
  { kubeconfig, cache }: { kubeconfig: string; cache: string },
): ClientCommand[] {
  const follow = [kubeconfig, NAMESPACE, podName(0)];
  const onNode = (name: string, file: string, ...how: string[]): ClientCommand => ({
    name,
    argv: [...NODE, programOf(file), ...follow, ...how],
    env: { NODE_COMPILE_CACHE: cache, CLIENT_NODE: clientNode },
  });
  const onGo = (name: string, mode: string): ClientCommand => ({
    name,
    argv: [clientGo, mode, ...follow],
    env: {},
  });
  return [
    onNode(OURS, "client-ours.ts"),
    onNode(OURS_PARSED, "client-ours.ts", "parsed"),
    onGo(TYPED, "typed-json"),
    onGo(DYNAMIC, "dynamic"),
    onGo(PROTOBUF, "typed-protobuf"),
    // Runs without our V8 flags, which would slow down a client with a large heap.
    {
      ...onNode(CLIENT_NODE, "client-node.ts"),
      argv: [process.execPath, programOf("client-node.ts"), ...follow],
    },
  ];
}
