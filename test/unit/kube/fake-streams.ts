// A watch over streams that a test feeds, with a clock that it moves.

import { createLogger } from "../../../src/base/log.ts";
import { configMaps } from "../../../src/api/kinds.ts";
import type { KubeClient } from "../../../src/kube/client.ts";
import type { KubeObject } from "../../../src/kube/object.ts";
import type { ListOptions, ListPage } from "../../../src/kube/objects.ts";
import type { KubeRequest } from "../../../src/kube/request.ts";
import type { ResourceType } from "../../../src/kube/resource.ts";
import { watch } from "../../../src/kube/watch.ts";
import type { CacheUpdateEvent } from "../../../src/kube/watcher.ts";
import { FakeClock, settle } from "../base/fake-clock.ts";

const UTF8 = new TextEncoder();

/** Opens streams that emit what the test feeds them and end when they are aborted. */
export class Streams {
  readonly opened: KubeRequest[] = [];
  readonly closedBy: unknown[] = [];
  readonly listed: object[] = [];
  pages: ListPage<KubeObject>[] = [];
  refusal: Error | undefined;
  #say: (line: string) => void = () => {};

  /** All of it in one portion. */
  say(...events: unknown[]): Promise<void> {
    const lines = events.map((one) => typeof one === "string" ? one : JSON.stringify(one) + "\n");
    this.#say(lines.join(""));
    return settle();
  }

  openStream(request: KubeRequest, signal: AbortSignal): Promise<AsyncGenerator<Uint8Array>> {
    this.opened.push(request);
    if (this.refusal && request.query.sendInitialEvents) return Promise.reject(this.refusal);
    const stream = new ReadableStream<Uint8Array>({
      start: (controller) => {
        this.#say = (line) => controller.enqueue(UTF8.encode(line));
        signal.addEventListener("abort", () => {
          this.closedBy.push(signal.reason);
          controller.error(signal.reason);
        }, { once: true });
      },
      cancel: () => void this.closedBy.push("left"),
    });
    return Promise.resolve(stream.values() as unknown as AsyncGenerator<Uint8Array>);
  }

  of() {
    const list = ({ limit, continueToken }: ListOptions): Promise<ListPage<KubeObject>> => {
      this.listed.push({ limit, continueToken });
      return Promise.resolve(this.pages.shift() ?? Promise.reject(new Error("no such page")));
    };
    return { list };
  }

  /** What was asked for since this was called last. */
  requests(): string[] {
    return [
      ...this.opened.splice(0).map(({ query }) => `watch ${query.resourceVersion ?? "anew"}`),
      ...this.listed.splice(0).map((page) => `list ${JSON.stringify(page)}`),
    ];
  }
}

type Test = { teardown(run: () => unknown): void; ok(fact: unknown): unknown };

/** Starts a watch against a fake server, and records its events. */
export function start(t: Test, type: ResourceType<KubeObject> = configMaps) {
  const clock = new FakeClock();
  const lines: string[] = [];
  const write = (line: string) => void lines.push(line);
  const log = createLogger({ level: "warn", format: "json", clock, write });
  const streams = new Streams();
  const stop = new AbortController();
  const events: string[] = [];
  const restarts: string[] = [];
  const unreadable: string[] = [];
  const options = {
    client: streams as unknown as KubeClient,
    ...{ type, log, clock },
    onRestart: (why: string) => restarts.push(why),
    onUnreadable: (what: string) => unreadable.push(what),
    take: (event: CacheUpdateEvent<KubeObject>) => {
      if (!("object" in event)) return void events.push(event.type);
      const { kind, metadata } = event.object;
      t.ok(kind === "ConfigMap" && !("managedFields" in metadata && metadata.managedFields));
      const { name, resourceVersion } = metadata;
      events.push(`${event.unreadable ? "unreadable" : event.type} ${name}${resourceVersion}`);
    },
  };
  // After the test has said how the server is; it ends by the abort.
  const ended = Promise.resolve().then(() => watch(options, stop.signal)).catch(() => {});
  const end = async () => {
    stop.abort();
    await ended;
  };
  t.teardown(end);
  return { clock, streams, events, restarts, unreadable, lines, end };
}

export const object = (resourceVersion: string, more: object = {}, kind = "ConfigMap") => ({
  apiVersion: "v1",
  kind,
  metadata: { name: "a", namespace: "db", resourceVersion, managedFields: [{}], ...more },
});
export const change = (resourceVersion: string, more: object = {}) => ({
  type: "MODIFIED",
  object: object(resourceVersion, more),
});
export const bookmark = (resourceVersion: string, annotations = {}) => ({
  type: "BOOKMARK",
  object: { metadata: { resourceVersion, annotations } },
});
export const initialEnd = bookmark("7", { "k8s.io/initial-events-end": "true" });
export const page = (resourceVersion: string, ...items: unknown[]): ListPage<KubeObject> => ({
  items: items as KubeObject[],
  resourceVersion,
  continueToken: undefined,
});
