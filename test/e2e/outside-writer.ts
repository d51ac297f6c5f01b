// The writer of fixtures/writer outside of all nodes, in the control plane's network: it goes on, and keeps what was
// acknowledged, when every node has lost its power. Services are reached through the first node.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { IPV4 } from "../../fixtures/kubernetes/plan.ts";
import { type Database, rootPassword } from "./database.ts";
import { read } from "./api.ts";
import { ROOT } from "./kubectl.ts";
import { hostOfMember, oncePerClient, PAUSE_MS, type Report, type Writer } from "./writer.ts";

export const CONTROL_PLANE_NETWORK = `--net=/run/netns/${process.env["PREFIX"] ?? "mo"}-cp`;

/** Starts writing through the primary Service and waits for the first acknowledged row of each client. */
export async function startWriterOutside(
  t: { teardown(end: () => Promise<void>): void },
  database: Database,
  { clients, number, pauseMs = PAUSE_MS, members = [], hasStrictReader, standby }: {
    clients: number;
    number: number;
    pauseMs?: number;
    /** Pods that are watched as well (fixtures/writer/witness.ts). */
    members?: readonly string[];
    /** Adds a reader with the consistency level BEFORE. */
    hasStrictReader?: boolean | undefined;
    /** As many clients again keep trying to write to this address. `members` are its Pods. */
    standby?: Database & { readonly address: string };
  },
): Promise<Writer> {
  const folder = mkdtempSync(join(tmpdir(), "writer-"));
  const password = join(folder, "password");
  writeFileSync(password, await rootPassword(database), { mode: 0o600 });
  const address = await serviceAddress(database, "primary");
  const program = [process.execPath, join(ROOT, "fixtures/writer/main.ts")];
  const { namespace, name } = standby ?? database;
  const names = members.map((pod) => hostOfMember({ name, namespace }, pod));
  const watched = names.length > 0 ? [IPV4.dns, names.join()] : [];
  const hosts = standby ? [address, standby.address] : [address];
  const args = [clients * hosts.length, number, password, pauseMs, ...watched].map(String);
  const socket = join(folder, "socket");
  const env = {
    ...process.env,
    WRITER_SOCKET: socket,
    WRITER_REFUSALS: standby ? "20" : "0",
    WRITER_STRICT_READS: hasStrictReader ? "1" : "0",
  };
  const argv = [CONTROL_PLANE_NETWORK, ...program, hosts.join(), ...args];
  const child = spawn("nsenter", argv, { stdio: "inherit", env });
  t.teardown(async () => {
    const ended = once(child, "exit");
    if (child.exitCode === null && child.kill("SIGKILL")) await ended;
    rmSync(folder, { recursive: true });
  });
  return await oncePerClient({ clients }, (path) => ask(socket, path));
}

/** The cluster IP of the Service NAME-SUFFIX. */
export async function serviceAddress(
  { namespace, name }: Database,
  suffix: string,
): Promise<string> {
  type Service = { spec: { clusterIP: string } };
  const service = `/api/v1/namespaces/${namespace}/services/${name}-${suffix}`;
  return (await read<Service>(service)).spec.clusterIP;
}

function ask(socketPath: string, path: string): Promise<Report> {
  return new Promise((resolve, reject) => {
    const sent = get({ socketPath, path: `/${path}`, timeout: 60_000 }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (chunk: string) => text += chunk);
      response.on("error", reject).on("end", () => resolve(JSON.parse(text)));
    });
    sent.on("timeout", () => sent.destroy(new Error("the writer does not answer")));
    sent.on("error", reject);
  });
}
