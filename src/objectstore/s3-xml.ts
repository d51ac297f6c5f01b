// Pure: reads the few elements that are needed from S3's XML responses.

import type { StoredObject } from "./object-store.ts";

/** Returns the objects on one page of a listing, and the continuation token for the next page. */
export function parseObjectListing(xml: string): {
  readonly objects: readonly StoredObject[];
  readonly next: string | undefined;
} {
  const objects = [...xml.matchAll(/<Contents>(.*?)<\/Contents>/gs)].map(([, item = ""]) => ({
    key: findXmlElementText(item, "Key"),
    bytes: parseInt(findXmlElementText(item, "Size"), 10),
  }));
  return { objects, next: parseContinuationToken(xml) };
}

/** Returns the continuation token for the next page of a listing, or undefined on the last page. */
export function parseContinuationToken(xml: string): string | undefined {
  return findXmlElementText(xml, "IsTruncated") === "true"
    ? findXmlElementText(xml, "NextContinuationToken")
    : undefined;
}

/**
 * Returns the folders (CommonPrefixes) on one page of a listing, without their trailing slashes.
 */
export function parseListedFolders(xml: string): string[] {
  return [...xml.matchAll(/<CommonPrefixes>(.*?)<\/CommonPrefixes>/gs)]
    .map(([, item = ""]) => findXmlElementText(item, "Prefix").replace(/\/$/, ""));
}

/**
 * Checks that `xml` is a complete and valid page of the listing of `prefix`. Returns the problem,
 * or undefined if there is none.
 */
export function findListingProblem(xml: string, prefix: string): string | undefined {
  const root = rootElementName(xml);
  if (!/^List(Bucket|Objects)/.test(root)) return "the response is not a listing of objects";
  const isClosed = new RegExp(`(</${root}>|<${root}(\\s[^<>]*)?/>)$`).test(xml.trimEnd());
  const { next, objects } = parseObjectListing(xml);
  if (!isClosed || objects.length !== xml.split("<Contents>").length - 1) {
    return "the listing is cut off before the end of its XML document";
  }
  if (next === "") {
    return "the object listing announces another page but has no continuation token to fetch that page";
  }
  if (objects.some(({ bytes, key }) => key === "" || !Number.isSafeInteger(bytes))) {
    return "an entry in the bucket's object listing lacks its key or size";
  }
  // Reject a listing that has keys outside the prefix, because callers may delete every listed
  // object.
  const stray = objects.find(({ key }) => !key.startsWith(prefix));
  return stray &&
    `the object listing contains the key ${
      JSON.stringify(stray.key)
    }, which is outside the prefix that was requested`;
}

/** The name of a document's outermost element; "" if the text does not begin with one. */
export function rootElementName(xml: string): string {
  return /^\s*(?:<\?xml[^>]*>\s*)?<(\w+)[\s/>]/.exec(xml)?.[1] ?? "";
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
};

/** Returns the text of the first XML element with this name, or "" if there is none. */
export function findXmlElementText(xml: string, element: string): string {
  const [, text = ""] = new RegExp(`<${element}>([^<]*)</${element}>`).exec(xml) ?? [];
  return text.replace(/&(?:#(\d+)|#x([\da-f]+)|(\w+));/gi, (whole, decimal, hexadecimal, name) => {
    if (name !== undefined) return ENTITIES[name] ?? whole;
    return String.fromCodePoint(decimal ? Number(decimal) : parseInt(hexadecimal, 16));
  });
}
