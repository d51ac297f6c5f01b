// When a live object differs from the desired one, and how the difference is described.

import t from "tap";
import { describeFirstDifference } from "../../../../src/controllers/write/difference.ts";
import {
  APPLIED_HASH_ANNOTATION,
  fingerprint,
  withAppliedHashAnnotation,
} from "../../../../src/controllers/write/fingerprint.ts";
import type { KubeObject } from "../../../../src/kube/object.ts";

const quantities = (cpu: string | number) => ({ resources: { requests: { cpu } } });

const rows: [string, object, object, string | undefined][] = [
  ["the same", { a: 1 }, { a: 1 }, undefined],
  [
    "defaults and other writers' fields are ignored",
    { a: { b: 1 } },
    { a: { b: 1, c: 2 }, d: 3 },
    undefined,
  ],
  ["an undefined field is ignored", { a: undefined }, {}, undefined],
  ["another value", { spec: { replicas: 3 } }, { spec: { replicas: 1 } }, "spec.replicas 1 → 3"],
  ["a missing value", { spec: { type: "x" } }, { spec: {} }, 'spec.type nothing → "x"'],
  ["a missing map", { spec: { a: { b: 1 } } }, { spec: {} }, "spec.a is missing"],
  ["an empty map equals a missing one", { spec: { a: {} } }, { spec: {} }, undefined],
  ["a map of undefined fields equals a missing one", { a: { b: undefined } }, {}, undefined],
  ["an extra item", { a: [1] }, { a: [1, 2] }, "a has 2 → 1 items"],
  [
    "a list item is identified by its name",
    { containers: [{ name: "mysql", image: "b" }] },
    { containers: [{ name: "mysql", image: "a", extra: true }] },
    'containers.mysql.image "a" → "b"',
  ],
  [
    "items that others added to a keyed list are ignored",
    { ports: [{ name: "mysql", port: 3306, protocol: "TCP" }] },
    {
      ports: [
        { name: "admin", port: 33062, protocol: "TCP" },
        { name: "mysql", port: 3306, protocol: "TCP", nodePort: 30000 },
      ],
    },
    undefined,
  ],
  [
    "a missing item of a keyed list",
    { containers: [{ name: "mysql", image: "a" }] },
    { containers: [{ name: "proxy", image: "a" }] },
    "containers.mysql is missing",
  ],
  ["the first path in order", { b: 1, a: 1 }, { b: 2, a: 2 }, "a 2 → 1"],
  ["quantities by value", quantities("1000m"), quantities("1"), undefined],
  ["a number as quantity", quantities(2), quantities("2"), undefined],
  ["another quantity", quantities("2"), quantities("1"), 'resources.requests.cpu "1" → "2"'],
  [
    "text outside resources is not compared as a quantity",
    { a: "1000m" },
    { a: "1" },
    'a "1" → "1000m"',
  ],
  [
    "additional owners are ignored",
    { metadata: { ownerReferences: [{ uid: "a" }] } },
    { metadata: { ownerReferences: [{ uid: "a" }, { uid: "b" }] } },
    undefined,
  ],
  ["long values are truncated", { a: "x".repeat(200) }, { a: "" }, `a "" → "${"x".repeat(58)}…`],
];

for (const [name, desired, live, expected] of rows) {
  t.test(`describeFirstDifference(): ${name}`, async (t) => {
    t.equal(describeFirstDifference(desired, live), expected);
  });
}

t.test("fingerprint() changes with every field and not with the order of keys", async (t) => {
  const object: KubeObject = {
    apiVersion: "v1",
    kind: "X",
    metadata: { name: "a", labels: { b: "1", c: "2" } },
  };
  const reordered = {
    kind: "X",
    metadata: { labels: { c: "2", b: "1" }, name: "a" },
    apiVersion: "v1",
  };
  t.match(fingerprint(object), /^[0-9a-f]{16}$/);
  t.equal(fingerprint(reordered), fingerprint(object));
  t.not(fingerprint({ ...object, metadata: { name: "a" } }), fingerprint(object));
  t.equal(
    withAppliedHashAnnotation(object).metadata.annotations?.[APPLIED_HASH_ANNOTATION],
    fingerprint(object),
  );
});

t.test("describeFirstDifference() finds a key that was added to a selector", async (t) => {
  const compare = (spec: object, live: object) => describeFirstDifference({ spec }, { spec: live });
  const [matchLabels, more] = [{ a: "b" }, { a: "b", x: "y" }];
  t.equal(compare({ selector: matchLabels }, { selector: more }), "spec.selector.x is not wanted");
  t.equal(
    compare({ selector: { matchLabels } }, { selector: { matchLabels: more } }),
    "spec.selector.matchLabels.x is not wanted",
  );
  t.equal(
    compare(
      { podSelector: { matchLabels } },
      { podSelector: { matchLabels, matchExpressions: [{}] } },
    ),
    "spec.podSelector.matchExpressions is not wanted",
  );
  const placed = (nodeSelector: object) => ({ template: { spec: { nodeSelector } } });
  t.equal(
    compare(placed(matchLabels), placed(more)),
    "spec.template.spec.nodeSelector.x is not wanted",
  );
  for (const name of ["labelSelector", "namespaceSelector", "podSelector"]) {
    const terms = (labels: object) => ({ terms: [{ [name]: { matchLabels: labels } }] });
    t.equal(
      compare(terms(matchLabels), terms(more)),
      `spec.terms.0.${name}.matchLabels.x is not wanted`,
    );
  }
  t.equal(compare({}, { selector: more }), undefined, "the agents own the primary's selector");
});

t.test("a difference quotes no JSON", async (t) => {
  t.equal(describeFirstDifference({ record: '{"a":2}' }, { record: '{"a":1}' }), "record differs");
  t.equal(describeFirstDifference({ text: "[mysqld]" }, {}), 'text nothing → "[mysqld]"');
});
