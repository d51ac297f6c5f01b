// Reads from the API server. The local cluster is polled over an open connection, which costs a
// hundredth of a kubectl call. An external cluster is read with kubectl, which knows every login.

import { readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { kubectl } from "./kubectl.ts";
import { currentPaths, currentPrefix } from "./local-cluster.ts";
import { isExternal } from "./testbed.ts";

const LIMIT_MS = 20_000;

type Door = { readonly url: string; readonly agent: Agent };
const doors = new Map<string, Door>();

function open(): Door {
  const { run } = currentPaths();
  type Kubeconfig = { clusters: [{ cluster: { server: string } }] };
  const { clusters }: Kubeconfig = JSON.parse(readFileSync(join(run, "kubeconfig"), "utf8"));
  const file = (name: string) => readFileSync(join(run, "pki", name));
  const login = { ca: file("ca.crt"), cert: file("admin.crt"), key: file("admin.key") };
  return { url: clusters[0].cluster.server, agent: new Agent({ keepAlive: true, ...login }) };
}

/** What is at a path of the API. @throws when the answer is anything but success, or none comes */
export async function read<T>(path: string): Promise<T> {
  if (isExternal) return JSON.parse(await kubectl(["get", "--raw", path])) as T;
  const { status, text } = await get(path);
  if (status !== 200) throw new Error(`GET ${path}: ${status}: ${text.slice(0, 500)}`);
  return JSON.parse(text) as T;
}

function get(path: string): Promise<{ status: number | undefined; text: string }> {
  const { url, agent } = doors.get(currentPrefix()) ?? open();
  doors.set(currentPrefix(), { url, agent });
  return new Promise((resolve, reject) => {
    const sent = request(`${url}${path}`, { agent, timeout: LIMIT_MS }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (chunk: string) => text += chunk);
      response.on("error", reject);
      response.on("end", () => resolve({ status: response.statusCode, text }));
    });
    sent.on("timeout", () => sent.destroy(new Error(`GET ${path}: silent for ${LIMIT_MS} ms`)));
    sent.on("error", (error: NodeJS.ErrnoException) => {
      // The server closed the idle connection, which shows only now.
      if (sent.reusedSocket && error.code === "ECONNRESET") resolve(get(path));
      else reject(error);
    });
    sent.end();
  });
}
