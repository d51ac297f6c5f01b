// Parsing S3's XML responses, including escapes and differences between services.

import process from "node:process";
import t from "tap";
import {
  findListingProblem,
  findXmlElementText,
  parseObjectListing,
} from "../../../src/objectstore/s3-xml.ts";
import { Chance } from "../../model/random.ts";

t.test("parseObjectListing() reads a page and its continuation token", async (t) => {
  const page =
    `<?xml version="1.0"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">
    <Name>b</Name><Prefix>x</Prefix><IsTruncated>true</IsTruncated>
    <Contents><Key>x/1</Key><Size>5</Size><Owner><ID>1</ID></Owner></Contents>
    <Contents><Size>0</Size><Key>x/2&amp;3</Key></Contents>
    <NextContinuationToken>a&#43;b==</NextContinuationToken></ListBucketResult>`;
  t.strictSame(parseObjectListing(page), {
    objects: [{ key: "x/1", bytes: 5 }, { key: "x/2&3", bytes: 0 }],
    next: "a+b==",
  });
  t.strictSame(parseObjectListing("<ListBucketResult/>"), { objects: [], next: undefined });
});

const ENTITIES: readonly [string, string][] = [
  ["&", "&amp;"],
  ["<", "&lt;"],
  [">", "&gt;"],
  ['"', "&quot;"],
  ["'", "&#39;"],
];

t.test("findXmlElementText() decodes named and numeric entities", async (t) => {
  const seed = Number(process.env["SEED"] ?? 1);
  const chance = new Chance(seed);
  for (let run = 0; run < 500; run++) {
    const signs = Array.from(
      { length: chance.below(12) },
      () =>
        chance.is(0.5)
          ? chance.of(ENTITIES.map(([sign]) => sign)) ?? ""
          : String.fromCodePoint(33 + chance.below(0x2000)),
    );
    const escaped = signs.map((sign) => {
      const code = sign.codePointAt(0) ?? 0;
      const named = ENTITIES.find(([one]) => one === sign)?.[1];
      if (named !== undefined && chance.is(0.7)) return named;
      if (named === undefined && chance.is(0.7)) return sign;
      return chance.is(0.5) ? `&#${code};` : `&#x${code.toString(16)};`;
    }).join("");
    const seen = findXmlElementText(`<A><Key>${escaped}</Key><Key>other</Key></A>`, "Key");
    if (seen !== signs.join("")) t.equal(seen, signs.join(""), `seed ${seed}, run ${run}`);
  }
  t.equal(findXmlElementText("<Key>&unknown;</Key>", "Key"), "&unknown;");
  t.equal(findXmlElementText("<Other/>", "Key"), "");
});

t.test("a truncated listing is rejected, wherever it is cut", async (t) => {
  for (let seed = 1; seed <= 20; seed++) {
    const chance = new Chance(seed);
    const items = Array.from(
      { length: chance.below(4) },
      (_, index) =>
        `<Contents><Key>x/${index}</Key><Owner/><Size>${chance.below(1e9)}</Size></Contents>`,
    );
    const head = chance.is(0.5) ? '<?xml version="1.0"?>\n' : "";
    const root = chance.is(0.5) ? '<ListBucketResult xmlns="http://a/b/">' : "<ListBucketResult>";
    const page = `${head}${root}<Delimiter/>${items.join("\n")}</ListBucketResult>`;
    t.equal(findListingProblem(`${page}\n`, "x/"), undefined, `seed ${seed}`);
    const cuts = Array.from({ length: page.length }, (_, length) => page.slice(0, length));
    t.strictSame(cuts.filter((cut) => findListingProblem(cut, "x/") === undefined), []);
  }
  t.equal(findListingProblem("<ListBucketResult/>", "x/"), undefined);
});
