// Responses that Azurite never sends.

import {
  classifyAzureResponse,
  parseBlobListing,
} from "../../../src/objectstore/azure-protocol.ts";

import t from "tap";

const blob = (name: string, more = "") =>
  `<Blob><Name>${name}</Name><Properties>${more}<Content-Length>0</Content-Length></Properties></Blob>`;
const page = (content: string) => `<EnumerationResults>${content}</EnumerationResults>`;
const LISTING = page(
  `${blob("a/d", "<ResourceType>directory</ResourceType>")}${
    blob("a/d/1")
  }<NextMarker>2</NextMarker>`,
);

t.test("a listing omits directories, and names its next page", async (t) => {
  t.strictSame(parseBlobListing(LISTING), {
    objects: [{ key: "a/d/1", bytes: 0 }],
    folders: [],
    next: "2",
  });
});

t.test("a listing that is cut off, repeated, foreign or a proxy's is never accepted", async (t) => {
  const classify = (
    body: string,
    marker = "1",
    headers: Record<string, string> = { "x-ms-request-id": "1" },
  ) =>
    classifyAzureResponse(
      { method: "GET", key: "", query: { prefix: "a/", marker } },
      { status: 200, headers, body: Buffer.from(body) },
    ).type;
  t.equal(classify(LISTING), "done");
  const cuts = [...LISTING].map((_, length) => classify(LISTING.slice(0, length)));
  t.strictSame(
    new Set([
      ...cuts,
      classify(LISTING, "2"),
      classify(page(blob("b"))),
      classify(LISTING, "1", {}),
    ]),
    new Set(["failed"]),
  );
});
