// A gzip-compressed initial list, as the API server sends it: one gzip member for each flush.

import { gzipSync } from "node:zlib";
import t from "tap";
import { playScript, type Reply, type Step } from "../../fixtures/apiserver/scripted-apiserver.ts";
import { systemClock } from "../../src/base/clock.ts";
import { added, answer, bookmark, eagerClock, followUntil, from } from "./scripted-support.ts";
import { fromNothing, initial, map, modified, WATCH } from "./scripted-support.ts";

const COMPRESSED = { compressed: true };
const END = bookmark("9", "true");
const member = (...events: unknown[]) =>
  gzipSync(events.map((event) => `${JSON.stringify(event)}\n`).join(""));

const inGzip = (send: (reply: Reply) => void | Promise<void>): Step => ({
  expect: WATCH,
  reply: (reply) => {
    reply.head(200, { "content-encoding": "gzip" });
    return send(reply);
  },
});

// Guarantee: compressed-list
t.test("changes after a compressed initial list arrive on an uncompressed watch", async (t) => {
  let ended: Promise<unknown> | undefined;
  const server = await playScript(t, [{
    ...inGzip((reply) => {
      ended = new Promise((resolve) => reply.stream.once("close", resolve));
      reply.write(member(added("a", "5"), END, modified("a", "10")));
    }),
    check: ({ headers }) => t.equal(headers["accept-encoding"], "gzip"),
  }, {
    expect: WATCH,
    check: from(t, "9"),
    reply: async (reply, { headers }) => {
      t.equal(headers["accept-encoding"], undefined);
      await ended;
      answer(modified("a", "10"), added("b", "11"))(reply);
    },
  }]);
  const { restarts, seen } = await followUntil(server.client(), "a10,b11", systemClock, COMPRESSED);
  t.strictSame(seen, ["init", "apply", "initDone", "apply", "apply"]);
  t.strictSame(restarts, [], "nothing went wrong");
});

for (const ahead of [0, 1, 2, 11]) {
  t.test(`a list is decoded when a chunk ends ${ahead} bytes after a gzip member`, async (t) => {
    const second = member(added("b", "6"), END);
    const taken = Promise.withResolvers<void>();
    const server = await playScript(t, [inGzip(async (reply) => {
      reply.write(Buffer.concat([member(added("a", "5")), second.subarray(0, ahead)]));
      await taken.promise;
      reply.write(second.subarray(ahead));
    })]);
    let events = 0;
    const how = { ...COMPRESSED, onState: () => ++events === 2 && taken.resolve() };
    const { restarts } = await followUntil(server.client(), "a5,b6", systemClock, how);
    t.strictSame(restarts, []);
  });
}

t.test("objects that span several chunks arrive intact", async (t) => {
  const texts = [70_000, 10, 300_000, 1, 33_333, 65_536].map((size, n) => `${n}é.`.repeat(size));
  const events = texts.map((text, n) => ({
    type: "ADDED",
    object: { ...map(`n${n}`, "5"), data: { text } },
  }));
  const bytes = Buffer.concat([...events, END].map((event) => member(event)));
  const server = await playScript(t, [inGzip((reply) => reply.trickle(bytes, 7, 100))]);
  const wanted = texts.map((_, n) => `n${n}5`).join();
  const { writer } = await followUntil(server.client(), wanted, systemClock, COMPRESSED);
  texts.forEach((text, n) => t.ok(writer.get(`db/n${n}`)?.data?.text === text));
});

const HALF = Buffer.concat([member(added("gone", "2")), member(END).subarray(0, 30)]);
const BROKEN: Record<string, (reply: Reply) => void> = {
  "that is not valid gzip": (reply) => reply.events(added("gone", "2"), END),
  "that ends inside a gzip member": (reply) => void reply.stream.end(HALF),
  "whose stream is reset": (reply) => {
    reply.write(HALF);
    reply.reset(2);
  },
  "with a line that never ends": (reply) => reply.write(gzipSync(Buffer.alloc(40 << 20, "x"))),
};

for (const [name, send] of Object.entries(BROKEN)) {
  t.test(`an initial list ${name} is requested again`, async (t) => {
    const server = await playScript(t, [{ ...inGzip(send), check: fromNothing(t) }, initial(t)]);
    const { restarts } = await followUntil(server.client(), "a5,b3", eagerClock(), COMPRESSED);
    t.equal(restarts.length, 1, restarts.join());
  });
}

t.test("a connection with compression disabled does not request gzip", async (t) => {
  const server = await playScript(t, [{
    ...initial(t),
    check: ({ headers }) => t.equal(headers["accept-encoding"], "identity"),
  }], { adapt: (connection) => ({ ...connection, headers: { "accept-encoding": "identity" } }) });
  await followUntil(server.client(), "a5,b3", systemClock, COMPRESSED);
});
