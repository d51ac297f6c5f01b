// The clients that `bench.sh watch` compares, as commands, and what they are told by flags.

import { readFileSync } from "node:fs";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import type { ClientCommand } from "./client-process.ts";
import { NAMESPACE, podName } from "./pods.ts";

export const OURS = "ours";
// Not judged: what deferring the parse of spec and status until they are read makes out.
const OURS_PARSED = "ours, all parsed";
export const TYPED = "client-go typed JSON";
const DYNAMIC = "client-go dynamic JSON";
export const PROTOBUF = "client-go protobuf";
export const KUBE_RS = "kube-rs";
export const CLIENT_NODE = "client-node";

const DOCKERFILE = readFileSync(new URL("../../deploy/Dockerfile", import.meta.url), "utf8");

/** Node.js as the product's image runs it. */
export const NODE: [string, ...string[]] = [
  "env",
  ...DOCKERFILE.match(/\bMALLOC_\w+=\d+/g) ?? [],
  process.execPath,
  .../^ENTRYPOINT .*\/node".*/m.exec(DOCKERFILE)?.[0].match(/--[^"]+/g) ?? [],
];

export type Options = {
  pods: number;
  changes: number;
  runs: number;
  /** The built program of client-go/. */
  clientGo: string;
  /** The built program of kube-rs/. */
  kubeRs: string;
  /** The folder into which @kubernetes/client-node was installed. */
  clientNode: string;
};

/** From the command line; bench.sh adds where the peers are. */
export function readOptions(): Options {
  const text = (value: string) => ({ type: "string", default: value }) as const;
  const { values } = parseArgs({
    options: {
      pods: text("10000"),
      changes: text("20000"),
      runs: text("5"),
      "client-go": text(""),
      "kube-rs": text(""),
      "client-node": text(""),
    },
  });
  const number = (name: "pods" | "changes" | "runs", least: number): number => {
    const value = Number(values[name]);
    if (Number.isInteger(value) && value >= least) return value;
    throw new Error(`--${name} has to be a whole number from ${least}, not "${values[name]}"`);
  };
  return {
    pods: number("pods", 2),
    changes: number("changes", 1),
    runs: number("runs", 1),
    clientGo: values["client-go"],
    kubeRs: values["kube-rs"],
    clientNode: values["client-node"],
  };
}

/** The full path of a program of this folder. */
export const programOf = (file: string): string => fileURLToPath(new URL(file, import.meta.url));

/** What is started for each client. `cache` is a folder for compiled code, as the image has one. */
export function clientCommands(
  { clientGo, clientNode, kubeRs }: Options,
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
    { name: KUBE_RS, argv: [kubeRs, ...follow], env: {} },
    // Without our flags: they would slow down a client that has a large heap.
    {
      ...onNode(CLIENT_NODE, "client-node.ts"),
      argv: [process.execPath, programOf("client-node.ts"), ...follow],
    },
  ];
}
