import t from "tap";
import {
  describeSchemaDifferences,
  findSchemaDifferences,
  type MemberSchemaReader,
  type SchemaDifference,
} from "../../../../../src/agent/tasks/drift/schema-difference.ts";
import { type SchemaObjectChecksums, schemaObjectKey } from "../../../../../src/mysql/schemas.ts";
import { COMPUTED_VALUES } from "../../../../../src/mysql/ddl-effects.ts";
import { Chance } from "../../../../model/random.ts";

const database = (schema: string) => ({ kind: "database", schema, name: "" });
const table = (schema: string, name: string) => ({ kind: "table", schema, name });
const noPause = () => Promise.resolve();

type Unlogged = readonly (readonly [object: ReturnType<typeof table>, checksum: string])[];

/** Two members that apply one history of DDL at their own pace; each has some unlogged objects on top. */
function busyPair(seed: number, tables: number, unlogged: { own?: Unlogged; peer?: Unlogged }) {
  const chance = new Chance(seed);
  const history: SchemaObjectChecksums[] = [new Map()];
  const position = { own: 0, peer: 0 };
  const passTime = () => {
    const next = new Map(history.at(-1));
    for (let n = chance.below(tables + 1); n > 0; n--) {
      const key = schemaObjectKey(table("app", `t${chance.below(tables)}`));
      if (chance.is(0.5)) next.delete(key);
      else next.set(key, String(chance.below(2)));
    }
    history.push(next);
    position.own += chance.below(history.length - position.own);
    position.peer += chance.below(history.length - position.peer);
  };
  const side = (name: "own" | "peer", other: "own" | "peer"): MemberSchemaReader => ({
    read: () => {
      passTime();
      const extra = (unlogged[name] ?? []).map(([object, sum]) =>
        [schemaObjectKey(object), sum] as const
      );
      return Promise.resolve(new Map([...history[position[name]] ?? [], ...extra]));
    },
    catchUp: () => {
      position[name] = Math.max(position[name], position[other]);
      return Promise.resolve();
    },
  });
  for (let n = 0; n < 5; n++) passTime();
  return { own: side("own", "peer"), peer: side("peer", "own") };
}

t.test("lag and replicated DDL neither cause a difference nor hide one", async (t) => {
  const wrong: string[] = [];
  for (let seed = 1; seed <= 300; seed++) {
    const tables = [1, 3, 120][seed % 3] ?? 1;
    const none = await findSchemaDifferences(busyPair(seed, tables, {}), [], noPause);
    const pair = busyPair(seed, tables, { peer: [[table("zoo", "t"), "1"]] });
    const one = await findSchemaDifferences(pair, [], noPause);
    const seen = JSON.stringify([none, one.map(({ on, schema }) => `${on} ${schema}`)]);
    if (seen !== '[[],["peer zoo"]]') wrong.push(`seed ${seed}: ${seen}`);
  }
  t.strictSame(wrong, []);
});

t.test("differing objects are listed until they are repaired", async (t) => {
  const pair = busyPair(1, 0, {
    own: [[database("shop"), "1"], [table("shop", "orders"), "1"], [table("app", "a"), "1"]],
    peer: [[table("app", "a"), "2"], [table("app", "b"), "1"]],
  });
  const found = await findSchemaDifferences(pair, [], noPause);
  t.strictSame(found, [
    { ...table("app", "a"), on: "both" },
    { ...table("app", "b"), on: "peer" },
    { ...database("shop"), on: "own" },
  ]);
  const noConfirmation = () => Promise.reject(new Error("confirmed again"));
  t.strictSame(
    await findSchemaDifferences(pair, found, noConfirmation),
    found,
    "a known one stays",
  );
  t.strictSame(
    await findSchemaDifferences(busyPair(1, 0, {}), found, noPause),
    [],
    "until it is repaired",
  );
});

t.test("the message says which member has what", async (t) => {
  const shop: SchemaDifference[] = [{ ...database("shop"), on: "own" }];
  const many = [..."abcdef"].map((name): SchemaDifference => ({
    ...table("app", name),
    on: "peer",
  }));
  const describe = (byPeer: Record<string, SchemaDifference[]>) =>
    describeSchemaDifferences("main-0", new Map(Object.entries(byPeer)));
  t.equal(describe({ "main-1": [] }), undefined);
  t.match(
    describe({ "main-1": shop }),
    /Possible causes are .*sql_log_bin = 0.*CREATE TABLE .* no primary key.*statements-to-avoid\.md/,
    "no cause is asserted",
  );
  t.match(
    describe({ "main-2": shop, "main-1": shop }),
    "(on main-0 but not on main-1, main-2: database shop)",
  );
  t.match(
    describe({ "main-1": [], "main-2": many }),
    /\(on main-2 but not on main-0: table app\.a, .*app\.e; and more\)/,
  );
});

t.test("writes do not keep a repaired difference of computed values alive", async (t) => {
  const values = { ...table("app", "t"), kind: COMPUTED_VALUES };
  let writes = 0;
  const read = () => Promise.resolve(new Map([[schemaObjectKey(values), String(writes++)]]));
  const member = { read, catchUp: noPause };
  const known = [{ ...values, on: "both" as const }];
  t.strictSame(await findSchemaDifferences({ own: member, peer: member }, known, noPause), []);
});
