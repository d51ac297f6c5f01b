// The facts of a healthy standby, and changes to them.

import {
  NO_EXTRA,
  type ReachableSource,
  type SiteFacts,
} from "../../../../../src/agent/standby/decide/facts.ts";
import { replicaSchema } from "../../../../../src/api/cluster/replica-fields.ts";
import type { Channel } from "../../../../../src/mysql/replication/channel.ts";
import type { SiteRecord } from "../../../../../src/mysql/standby/site-record.ts";

export const SELF = "aaaaaaaa-0000-0000-0000-000000000000";
export const OTHER = "bbbbbbbb-0000-0000-0000-000000000000";
export const ADDRESS = { host: "old", port: 3306, caFile: "", verifyIdentity: false };
const RUNNING = { isRunning: true, error: "" };
const RECORD: SiteRecord = { term: 0, holder: "", mayFollow: true, internal: "" };
export const CHANNEL: Channel = {
  address: ADDRESS,
  delaySeconds: 0,
  receiver: RUNNING,
  applier: RUNNING,
  sourceUuid: OTHER,
  received: `${OTHER}:1-9`,
  secondsBehind: 0,
};

const STANDBY: SiteFacts = {
  id: SELF,
  viewId: "17:3",
  record: RECORD,
  lock: { isReadOnly: true, isSuperReadOnly: false, survivesElection: true, runsEvents: false },
  channel: CHANNEL,
  executed: `${OTHER}:1-9`,
  ownUuids: [SELF],
  disabledEvents: [],
  spec: replicaSchema.parse({
    enabled: true,
    source: { host: "old", credentialsSecret: { name: "old" } },
  }),
  wanted: "Standby",
  approvedPlan: undefined,
  time: "2026-01-01T00:00:00Z",
  source: {
    isReachable: true,
    address: ADDRESS,
    lockedMs: 0,
    quietMs: 0,
    quietSince: 0,
    heartbeats: "",
    uuid: OTHER,
    groupName: "",
    isPrimary: true,
    isReplica: false,
    isReadOnly: false,
    record: undefined,
    disabledEvents: [],
    executed: `${OTHER}:1-9`,
    purged: "",
  },
  extra: NO_EXTRA,
  comparison: { differences: [], overriders: [], isFinal: true },
  mayRetry: { receiver: true, applier: true },
  wasSourceAway: false,
};

export type Change = (facts: SiteFacts) => SiteFacts;

const all = (...changes: Change[]): Change => (facts) =>
  changes.reduce((changed, change) => change(changed), facts);
export const factsWith = (...changes: Change[]): SiteFacts => all(...changes)(STANDBY);
export const set = (fields: Partial<SiteFacts>): Change => (facts) => ({ ...facts, ...fields });
const part = <T>(key: keyof SiteFacts) => (fields: Partial<T>): Change => (facts) => ({
  ...facts,
  [key]: { ...facts[key] as object, ...fields },
});
export const record = part<SiteRecord>("record");
export const lock = part<SiteFacts["lock"]>("lock");
export const channel = part<Channel>("channel");
export const source = part<ReachableSource>("source");
export const spec = part<SiteFacts["spec"]>("spec");
export const extra = part<SiteFacts["extra"]>("extra");

export const fault = (cause: string, gtids = `${OTHER}:9`) => record({ fault: { cause, gtids } });
export const noChannel = set({ channel: undefined });
export const requested = all(set({ wanted: "Active" }), record({ requestedAt: "then" }));
export const quiet = source({ isReadOnly: true, quietMs: 1_000 });
export const behind = source({ executed: `${OTHER}:1-12` });
export const away = (failingMs = 10_000) =>
  set({ source: { isReachable: false, error: "refused", failingMs } });
export const holder = all(noChannel, record({ term: 1, activeIn: 1, holder: SELF }));
export const active = all(
  holder,
  set({ wanted: "Active" }),
  record({ openIn: "17" }),
  lock({ isReadOnly: false, survivesElection: false, runsEvents: true }),
);
/** The source is a peer, by default the holder of term 1. */
export const peer = (fields: Partial<SiteRecord> = {}) =>
  all(
    spec({ peer: true }),
    record({ peer: OTHER, term: 1, holder: OTHER }),
    source({
      groupName: OTHER,
      record: { ...RECORD, term: 1, activeIn: 1, holder: OTHER, peer: SELF, ...fields },
    }),
  );
