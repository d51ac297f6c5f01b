// S3 multipart uploads and ranged reads. An object appears only when its upload is completed.
//
// The parts of an unfinished upload appear in no object listing, but are still billed. To clean
// them up, the upload ID is stored in a second object, "KEY.upload". The next upload or deletion of
// the same key reads that ID and aborts the unfinished upload.

import { TerminalError } from "../base/errors.ts";
import { ignoreStoreError, MULTIPART_PART_BYTES, toUploadBody } from "./object-store.ts";
import { RANGE_NOT_SATISFIABLE, type S3Request, type S3Response } from "./s3-answer.ts";
import { findXmlElementText } from "./s3-xml.ts";

/**
 * Sends an S3 request and retries transient failures. Resolves to undefined if a GET or DELETE
 * finds no such object.
 */
type Send = (call: S3Request) => Promise<S3Response | undefined>;

/** The most parts that S3 allows in one multipart upload. */
const MAX_PARTS = 10_000;

/** The key of the object that holds the upload id during an upload. */
const uploadIdKey = (key: string): string => `${key}.upload`;

/**
 * Stores the parts as one object, with a multipart upload. `headers` are the extra headers for
 * creating an object, such as those for server-side encryption.
 * @throws StoreError
 */
export async function putParts(
  { headers, send }: { readonly send: Send; readonly headers: S3Request["headers"] & object },
  key: string,
  parts: AsyncIterable<Buffer>,
): Promise<void> {
  const hasRecord = await abortRecordedUpload(send, key);
  const begun = await send({ method: "POST", key, query: { uploads: "" }, headers });
  const uploadId = findXmlElementText(String(begun?.body), "UploadId");
  const record = { method: "PUT", key: uploadIdKey(key), headers } as const;
  const deleteRecord = () => send({ method: "DELETE", key: record.key });
  const etags: string[] = [];
  try {
    // A retention policy keeps the record of an earlier attempt.
    await send({ ...record, body: toUploadBody(Buffer.from(uploadId)) })
      .catch(hasRecord ? ignoreStoreError : undefined);
    for await (const part of parts) {
      const partNumber = String(etags.length + 1);
      if (etags.length === MAX_PARTS) {
        throw new TerminalError(
          `object ${key} is too large for S3: an upload can have at most ${MAX_PARTS} parts; run ANALYZE TABLE, or take a physical backup`,
        );
      }
      const query = { partNumber, uploadId };
      const answer = await send({ method: "PUT", key, query, body: toUploadBody(part) });
      etags.push(answer?.headers["etag"] ?? "");
    }
    const body = toUploadBody(Buffer.from(renderParts(etags)));
    await send({ method: "POST", key, query: { uploadId }, body });
    // The object is complete. If a retention policy keeps the record, it is removed with the object.
    await deleteRecord().catch(ignoreStoreError);
  } catch (error) {
    // If this fails too, the next upload or deletion of this key discards the parts.
    await send({ method: "DELETE", key, query: { uploadId } }).then(deleteRecord).catch(() => {});
    throw error;
  }
}

/** Aborts the running or abandoned multipart upload of this key, if any. @throws StoreError */
export async function discardParts(send: Send, key: string): Promise<void> {
  if (await abortRecordedUpload(send, key)) await send({ method: "DELETE", key: uploadIdKey(key) });
}

/** Returns whether the key has a record of an upload. */
async function abortRecordedUpload(send: Send, key: string): Promise<boolean> {
  const record = await send({ method: "GET", key: uploadIdKey(key) });
  if (record === undefined) return false;
  await send({ method: "DELETE", key, query: { uploadId: String(record.body) } });
  return true;
}

function renderParts(etags: readonly string[]): string {
  const parts = etags.map((etag, index) =>
    `<Part><PartNumber>${index + 1}</PartNumber><ETag>${
      etag.replaceAll('"', "&quot;")
    }</ETag></Part>`
  );
  return `<CompleteMultipartUpload>${parts.join("")}</CompleteMultipartUpload>`;
}

/** Reads up to MULTIPART_PART_BYTES of an object from the offset `from`. @throws StoreError */
export async function getPart(
  send: Send,
  key: string,
  from: number,
): Promise<Buffer | undefined> {
  const range = { first: from, last: from + MULTIPART_PART_BYTES - 1 };
  const answer = await send({ method: "GET", key, range });
  if (answer === undefined) return undefined;
  if (answer.status === RANGE_NOT_SATISFIABLE) return Buffer.alloc(0);
  // Some services ignore the range and send the whole object.
  const isPart = "content-range" in answer.headers;
  return isPart ? answer.body : answer.body.subarray(from, from + MULTIPART_PART_BYTES);
}
