// Changes Pods by writing directly to etcd, as a second API server would. PATCH requests would be
// too slow to keep the clients busy. It uses etcd's HTTP gateway. Objects are stored as protobuf,
// so a change overwrites bytes without changing the length.

import { Pool } from "undici";
import { CHANGED, CHANGED_DIGITS } from "./pods.ts";

const CONNECTIONS = 16;
const PAGE = 500;

type Stored = { key: string; value: Buffer; digitsAt: number };

/** The Pods of one namespace in etcd, sorted by name. Nothing else may write them meanwhile. */
export class StoredPods {
  readonly #etcd: Pool;
  readonly #pods: Stored[] = [];
  /** etcd's revision after the last change. */
  #revision: string | undefined;

  constructor(url: string) {
    this.#etcd = new Pool(url, { connections: CONNECTIONS });
  }

  /** Reads all Pods. Throws if one was not created by pods.ts. */
  async load(namespace: string): Promise<void> {
    const end = base64(`/registry/pods/${namespace}0`); // "0" comes after "/"
    let key: string | undefined = base64(`/registry/pods/${namespace}/`);
    while (key !== undefined) {
      const page: Range = await this.#call<Range>("range", { key, range_end: end, limit: PAGE });
      for (const { key, value } of page.kvs ?? []) this.#pods.push(stored(key, value));
      const last = this.#pods.at(-1);
      key = page.more && last ? base64(`${Buffer.from(last.key, "base64")}\0`) : undefined;
    }
  }

  /** Makes `count` changes, numbered from `from`. Only the last one goes to Pod 0, the marker. */
  async change(count: number, from: number): Promise<void> {
    await this.#compact();
    let next = 0;
    const others = this.#pods.length - 1;
    const worker = async (): Promise<void> => {
      while (next < count - 1) await this.#write(1 + next % others, from + next++);
    };
    await Promise.all(Array.from({ length: CONNECTIONS }, worker));
    await this.#write(0, from + next);
  }

  async close(): Promise<void> {
    await this.#etcd.close();
  }

  // Compacts etcd's history, which would otherwise exceed its space quota.
  async #compact(): Promise<void> {
    if (this.#revision === undefined) return;
    await this.#call("compaction", { revision: this.#revision, physical: true });
    this.#revision = undefined;
  }

  async #write(n: number, number: number): Promise<void> {
    const pod = this.#pods[n];
    if (!pod) throw new Error(`there is no Pod ${n}`);
    pod.value.write(String(number).padStart(CHANGED_DIGITS, "0"), pod.digitsAt, "latin1");
    const put = { key: pod.key, value: pod.value.toString("base64") };
    this.#revision = (await this.#call<Put>("put", put)).header.revision;
  }

  async #call<T>(what: string, body: unknown): Promise<T> {
    const path = `/v3/kv/${what}`;
    const answer = await this.#etcd.request({ method: "POST", path, body: JSON.stringify(body) });
    if (answer.statusCode === 200) return await answer.body.json() as T;
    throw new Error(`etcd refused ${what}: ${answer.statusCode} ${await answer.body.text()}`);
  }
}

type Put = { header: { revision: string } };
type Range = { kvs?: { key: string; value: string }[]; more?: boolean };

const base64 = (text: string): string => Buffer.from(text).toString("base64");

// Finds the annotation's value. The first match of its name is right, because annotations precede
// managedFields. Two bytes separate name and value: the protobuf tag and the length.
function stored(key: string, text: string): Stored {
  const value = Buffer.from(text, "base64");
  const at = value.indexOf(CHANGED) + CHANGED.length;
  if (value[at] !== 0x12 || value[at + 1] !== CHANGED_DIGITS) {
    throw new Error(`${Buffer.from(key, "base64")} is not stored as expected`);
  }
  return { key, value, digitsAt: at + 2 };
}
