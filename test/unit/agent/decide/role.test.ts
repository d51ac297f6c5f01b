import t from "tap";
import { decideRoleLabels } from "../../../../src/agent/decide/role.ts";
import {
  type LocalServerState,
  MAX_OBSERVATION_AGE_MS,
} from "../../../../src/agent/decide/facts.ts";
import * as a from "../builders.ts";

const both = (primaries: number[]) =>
  [0, 1, 2].map((n) => a.row(n, { role: primaries.includes(n) ? "PRIMARY" : "SECONDARY" }));
const lost = [a.row(0), a.row(1), a.row(2, { state: "UNREACHABLE" })];
const silent = [
  a.row(0, { role: "SECONDARY" }),
  a.row(1, { state: "UNREACHABLE", role: "PRIMARY" }),
  a.row(2),
];
const minority = [a.row(0), ...[1, 2].map((n) => a.row(n, { state: "UNREACHABLE" }))];
const P = "primary";
const S = "secondary";

type Row = {
  name: string;
  ordinal: number;
  local: LocalServerState;
  recorded?: boolean;
  age?: number;
  labels: Record<string, string | null>;
  service?: string;
  mayBeElected?: boolean;
};

const ROLES: readonly Row[] = [
  {
    name: "the primary labels all members and points the Service to itself",
    ordinal: 0,
    local: a.up(a.member(0)),
    labels: { "main-0": P, "main-1": S, "main-2": S },
    service: "main-0",
  },
  {
    name: "a secondary labels itself",
    ordinal: 1,
    local: a.up(a.member(1)),
    labels: { "main-1": S },
  },
  {
    name: "a secondary whose primary is silent may be elected",
    ordinal: 0,
    local: a.up(a.member(0, { members: silent })),
    labels: { "main-0": S },
    mayBeElected: true,
  },
  {
    name: "a member that is not ONLINE loses its label",
    ordinal: 0,
    local: a.up(a.member(0, { members: lost })),
    labels: { "main-0": P, "main-1": S, "main-2": null },
    service: "main-0",
  },
  {
    name: "a member that left the view loses its label",
    ordinal: 0,
    local: a.up(a.member(0, { members: [a.row(0), a.row(1)] })),
    labels: { "main-0": P, "main-1": S, "main-2": null },
    service: "main-0",
  },
  {
    name: "without the majority, it only removes its own label",
    ordinal: 0,
    local: a.up(a.member(0, { members: minority })),
    labels: { "main-0": null },
  },
  {
    name: "server down",
    ordinal: 1,
    local: { server: "down", at: a.NOW, detail: "" },
    labels: { "main-1": null },
  },
  {
    name: "an observation that is too old",
    ordinal: 0,
    local: a.up(a.member(0)),
    age: MAX_OBSERVATION_AGE_MS + 1,
    labels: { "main-0": null },
  },
  {
    name: "RECOVERING",
    ordinal: 1,
    local: a.up(a.member(1, { members: [a.row(0), a.row(1, { state: "RECOVERING" })] })),
    labels: { "main-1": null },
  },
  {
    name: "no member has a role before the group's creation is recorded",
    ordinal: 0,
    local: a.up(a.member(0, { members: [a.row(0)] })),
    recorded: false,
    labels: { "main-0": null },
  },
  {
    name: "multi-primary: the first primary labels all members",
    ordinal: 0,
    local: a.up(a.member(0, { members: both([0, 1, 2]) })),
    labels: { "main-0": P, "main-1": P, "main-2": P },
    service: "main-0",
  },
  {
    name: "multi-primary: the other primaries label only themselves",
    ordinal: 2,
    local: a.up(a.member(2, { members: both([0, 1, 2]) })),
    labels: { "main-2": P },
  },
];

for (const { name, ordinal, local, recorded, age, labels, service, mayBeElected } of ROLES) {
  t.test(`decideRoleLabels() ${name}`, (t) => {
    const plan = decideRoleLabels({
      now: a.NOW + (age ?? 0),
      local,
      identity: a.identity(ordinal),
      recorded: recorded ?? true,
      members: 3,
    });
    t.same(Object.fromEntries(plan.labels), labels);
    t.equal(plan.primary?.pod, service);
    t.equal(plan.mayBeElected ?? false, mayBeElected ?? false);
    t.end();
  });
}

t.test("in a multi-primary upgrade, only writable members get the role primary", async (t) => {
  for (const [ordinal, superReadOnly, role] of [[0, false, P], [2, true, S]] as const) {
    const local = a.up(
      a.member(ordinal, { members: both([0, 1, 2]), hasMixedVersions: true, superReadOnly }),
    );
    const { labels } = decideRoleLabels({
      now: a.NOW,
      local,
      identity: a.identity(ordinal),
      recorded: true,
      members: 3,
    });
    t.strictSame([...labels], [[`main-${ordinal}`, role]]);
  }
});

t.test("a lost member loses its label during a multi-primary upgrade", async (t) => {
  const local = a.up(
    a.member(0, {
      members: both([0, 1]).slice(0, 2),
      hasMixedVersions: true,
      superReadOnly: false,
    }),
  );
  const { labels } = decideRoleLabels({
    now: a.NOW,
    local,
    identity: a.identity(0),
    recorded: true,
    members: 3,
  });
  t.strictSame([...labels], [["main-2", null], ["main-0", "primary"]]);
});
