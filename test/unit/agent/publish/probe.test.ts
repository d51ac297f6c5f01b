import t from "tap";
import {
  type LocalServerState,
  MAX_OBSERVATION_AGE_MS,
} from "../../../../src/agent/decide/facts.ts";
import {
  buildProbeResponse,
  type HealthProbeInput,
  LIVENESS_TIMEOUT_MS,
} from "../../../../src/agent/publish/probe.ts";
import * as a from "../builders.ts";

const minority = [a.row(0), ...[1, 2].map((n) => a.row(n, { state: "UNREACHABLE" }))];
const PRIMARIES = [0, 1, 2].map((n) => a.row(n, { role: "PRIMARY" }));
const state = (changes: Partial<HealthProbeInput> = {}): HealthProbeInput => ({
  now: a.NOW,
  tickAt: a.NOW,
  local: a.up(a.member(1)),
  answered: true,
  isFrozenAsPrimary: false,
  ...changes,
});
const DOWN: LocalServerState = { server: "down", at: a.NOW, detail: "" };

const TABLE: readonly [
  name: string,
  state: HealthProbeInput,
  live: number,
  startup: number,
  ready: number,
][] = [
  ["ONLINE secondary", state(), 200, 200, 200],
  ["failing writes are not reported", state({ hidesFailingWrites: true }), 200, 200, 503],
  [
    "a lagging secondary",
    state({ local: a.up(a.member(1, { hasLagFence: true })) }),
    200,
    200,
    200,
  ],
  [
    "one of several primaries lags",
    state({ local: a.up(a.member(1, { hasLagFence: true, members: PRIMARIES })) }),
    200,
    200,
    503,
  ],
  ["ONLINE primary", state({ local: a.up(a.member(0)) }), 200, 200, 200],
  ["a former primary cannot report", state({ isFrozenAsPrimary: true }), 200, 200, 503],
  [
    "the primary cannot report",
    state({ local: a.up(a.member(0)), isFrozenAsPrimary: true }),
    200,
    200,
    200,
  ],
  ["nothing observed yet", state({ local: undefined, answered: false }), 200, 503, 503],
  ["mysqld down", state({ local: DOWN }), 200, 200, 503],
  ["mysqld never up", state({ local: DOWN, answered: false }), 200, 503, 503],
  ["outside the group", state({ local: a.up(a.outside(1)) }), 200, 200, 503],
  ["no quorum", state({ local: a.up(a.member(0, { members: minority })) }), 200, 200, 503],
  [
    "back in the group and still offline",
    state({ local: a.up(a.member(1, { offlineMode: true })) }),
    200,
    200,
    503,
  ],
  ["the observation is too old", state({ now: a.NOW + MAX_OBSERVATION_AGE_MS + 1 }), 200, 200, 503],
  ["the loop is stuck", state({ now: a.NOW + LIVENESS_TIMEOUT_MS + 1 }), 503, 503, 503],
];

for (const [name, state, live, startup, ready] of TABLE) {
  t.test(`buildProbeResponse() when ${name}`, (t) => {
    t.equal(buildProbeResponse("/live", state)?.status, live, "/live");
    t.equal(buildProbeResponse("/startup", state)?.status, startup, "/startup");
    t.equal(buildProbeResponse("/ready", state)?.status, ready, "/ready");
    t.equal(buildProbeResponse("/ready", state)?.body, "{}\n");
    t.end();
  });
}

t.test("buildProbeResponse() gives details on request", (t) => {
  t.same(JSON.parse(buildProbeResponse("/ready", state(), true)?.body ?? ""), {
    "agent-loop": "OK",
    "node-in-cluster": "OK",
  });
  const broken = buildProbeResponse("/ready", state({ local: DOWN }), true)?.body ?? "";
  t.match(JSON.parse(broken)["node-in-cluster"], /Down/);
  t.equal(buildProbeResponse("/other", state()), undefined);
  t.end();
});
