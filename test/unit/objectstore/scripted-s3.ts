// An HTTP server on 127.0.0.1 that gives scripted responses, and an S3Store that talks to it.

import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Test } from "tap";
import { Secret } from "../../../src/base/secret.ts";
import { type S3BucketConfig, type S3Options, S3Store } from "../../../src/objectstore/s3.ts";
import { Chance, ModelClock } from "../../model/random.ts";

export type Scripted = {
  readonly status: number;
  readonly body?: string;
  /** Default: an ETag, as a storage sends it. */
  readonly headers?: Readonly<Record<string, string>>;
} | ((response: ServerResponse) => void);

export const error = (code: string): string =>
  `<Error><Code>${code}</Code><Message>a text</Message></Error>`;

export function listing(keys: readonly string[], more = ""): string {
  const items = keys.map((key) => `<Contents><Key>${key}</Key><Size>1</Size></Contents>`);
  return `<ListBucketResult>${items.join("")}${more}</ListBucketResult>`;
}

/** Gives these responses in order, and repeats the last one. */
export async function serveScript(
  t: Test,
  script: readonly Scripted[],
): Promise<{ readonly origin: string; readonly asked: IncomingMessage[] }> {
  const asked: IncomingMessage[] = [];
  const server = createServer((request, response) => {
    const next = script[Math.min(asked.length, script.length - 1)] ?? { status: 500 };
    asked.push(request);
    request.resume().on("end", () => {
      if (typeof next === "function") return next(response);
      response.writeHead(next.status, next.headers ?? { etag: '"1"' }).end(next.body);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  t.teardown(async () => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  });
  return { origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, asked };
}

type Changes = Partial<Pick<S3Options, "keys" | "log">> & {
  readonly place?: Partial<S3BucketConfig>;
};

/** A store for the bucket "b", with a clock on which backoff takes no time. */
export async function serve(
  t: Test,
  script: readonly Scripted[],
  changes: Changes = {},
): Promise<{ asked: IncomingMessage[]; clock: ModelClock; store: S3Store }> {
  const { asked, origin } = await serveScript(t, script);
  const clock = new ModelClock(new Chance(1));
  const endpoint = `${origin}/base/`;
  const store = new S3Store({
    keys: () => Promise.resolve({ accessKey: "a", secretKey: new Secret("b") }),
    ...changes,
    place: { bucket: "b", region: "r", endpoint, forcePathStyle: true, ...changes.place },
    retryMs: 60_000,
    clock,
  });
  t.teardown(() => store.close());
  return { asked, clock, store };
}
