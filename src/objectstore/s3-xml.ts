// Pure: reads the few elements that are needed from S3's XML responses.

import type { StoredObject } from "./object-store.ts";

/** Returns the objects on one page of a listing, and the continuation token for the next page. */
export function parseListing(xml: string): {
  readonly objects: readonly StoredObject[];
  readonly next: string | undefined;
} {
  const objects = [...xml.matchAll(/<Contents>(.*?)<\/Contents>/gs)].map(([, item = ""]) => ({
    key: textOf(item, "Key"),
    bytes: parseInt(textOf(item, "Size"), 10),
  }));
  return { objects, next: nextToken(xml) };
}

/** Undefined on the last page of a listing. */
export function nextToken(xml: string): string | undefined {
  return textOf(xml, "IsTruncated") === "true" ? textOf(xml, "NextContinuationToken") : undefined;
}

/** The folders on one page of a listing with the delimiter "/", without their last slash. */
export function parseFolders(xml: string): string[] {
  return [...xml.matchAll(/<CommonPrefixes>(.*?)<\/CommonPrefixes>/gs)]
    .map(([, item = ""]) => textOf(item, "Prefix").replace(/\/$/, ""));
}

/** Why this is not a complete page of the listing of `prefix`; undefined if it is one. */
export function listingProblem(xml: string, prefix: string): string | undefined {
  const root = rootOf(xml);
  if (!/^List(Bucket|Objects)/.test(root)) return "the response is not a listing of objects";
  const isClosed = new RegExp(`(</${root}>|<${root}(\\s[^<>]*)?/>)$`).test(xml.trimEnd());
  const { next, objects } = parseListing(xml);
  if (!isClosed || objects.length !== xml.split("<Contents>").length - 1) {
    return "the listing is cut off";
  }
  if (next === "") return "the listing is truncated and has no continuation token";
  if (objects.some(({ bytes, key }) => key === "" || !Number.isSafeInteger(bytes))) {
    return "an entry of the listing lacks its key or size";
  }
  // Callers delete what is listed, so a listing that ignores the prefix is dangerous.
  const stray = objects.find(({ key }) => !key.startsWith(prefix));
  return stray && `the listing has ${JSON.stringify(stray.key)}, which is outside the prefix`;
}

/** The name of a document's outermost element; "" if the text does not begin with one. */
export function rootOf(xml: string): string {
  return /^\s*(?:<\?xml[^>]*>\s*)?<(\w+)[\s/>]/.exec(xml)?.[1] ?? "";
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

/** The text of the first such element; "" if there is none. */
export function textOf(xml: string, element: string): string {
  const [, text = ""] = new RegExp(`<${element}>([^<]*)</${element}>`).exec(xml) ?? [];
  return text.replace(/&(?:#(\d+)|#x([\da-f]+)|(\w+));/gi, (whole, decimal, hexadecimal, name) => {
    if (name !== undefined) return ENTITIES[name] ?? whole;
    return String.fromCodePoint(decimal ? Number(decimal) : parseInt(hexadecimal, 16));
  });
}
