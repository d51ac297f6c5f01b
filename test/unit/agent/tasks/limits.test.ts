// What the agent reads about memory and volume, and what it reports about them.

import { linkSync, mkdirSync, statSync } from "node:fs";
import t from "tap";
import { diskProblemWaitAction } from "../../../../src/agent/decide/disk.ts";
import { skippedByPeerSite } from "../../../../src/agent/standby/peer-position.ts";
import {
  MemoryAndVolumeLimitsObserver,
} from "../../../../src/agent/tasks/limits/granted-resources.ts";
import {
  BINLOG_ARCHIVE_DISPLAY_NAME,
  PeerAndArchiveGtidTracker,
} from "../../../../src/agent/tasks/limits/log-readers.ts";
import { outOfMemoryWarnings } from "../../../../src/agent/tasks/limits/out-of-memory.ts";
import { DataVolumeFiles, describeVolumeUsage } from "../../../../src/agent/observe/volume.ts";
import { instanceIdentityOf } from "../../../../src/agent/settings.ts";
import { grantedServerMemory } from "../../../../src/api/agent/sizing.ts";
import type { Pod } from "../../../../src/api/kinds.ts";
import { silentLogger as log } from "../../../../src/base/log.ts";
import { Secret } from "../../../../src/base/secret.ts";
import type { KubeClient } from "../../../../src/kube/client.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import { pollTask } from "../poll-task.ts";
import * as a from "../builders.ts";

const MIB = 2 ** 20;
const GIB = 2 ** 30;
const identity = instanceIdentityOf({
  clusterName: "main",
  podNamespace: "db",
  podName: "main-0",
  podUid: "uid",
  clusterDomain: "cluster.local",
  port: 3306,
});

function pod(wanted: string, granted?: string): Pod {
  const container = (name: string, memory: string) => ({ name, resources: { limits: { memory } } });
  const containerStatuses = granted === undefined ? [] : [container("mysql", granted)];
  const containers = [container("proxy", "64Mi"), container("mysql", wanted)];
  return { metadata: {}, spec: { containers }, status: { containerStatuses } } as unknown as Pod;
}

t.test("the memory limit is that of mysqld's container, and the smaller one during a resize", (t) => {
  t.strictSame(grantedServerMemory(pod("1Gi")), { limit: GIB, request: undefined });
  t.equal(grantedServerMemory(pod("2Gi", "1Gi")).limit, GIB);
  t.equal(grantedServerMemory(pod("1Gi", "2Gi")).limit, GIB);
  t.equal(grantedServerMemory(pod("0")).limit, undefined);
  t.end();
});

t.test("the observed limits follow the Pod and the claim, and survive an API server outage", async (t) => {
  const clock = new FakeClock();
  const objects = new Map<string, object>();
  const get = ({ name }: { name: string }) =>
    objects.has(name) ? Promise.resolve(objects.get(name)) : Promise.reject(new Error("down"));
  const client = { of: () => ({ get }) } as unknown as KubeClient;
  const observer = new MemoryAndVolumeLimitsObserver({
    client,
    clock,
    dataClaim: "data",
    identity,
    pending: { current: undefined, hasChangedRecently: false },
  });
  const later = async () => {
    await clock.advance(60_000);
    pollTask(observer, {}, clock);
    await settle();
    return observer.current;
  };
  t.strictSame(await later(), { memory: undefined, volumeBytes: Infinity }, "not known yet");
  objects.set("main-0", pod("1Gi"));
  objects.set("data-main-0", {
    spec: { resources: { requests: { storage: "5Gi" } } },
    status: { capacity: { storage: "2Gi" } },
  });
  t.has(await later(), { memory: { limit: GIB }, volumeBytes: 2 * GIB }, "not grown yet");
  objects.clear();
  t.has(await later(), { memory: { limit: GIB }, volumeBytes: 2 * GIB });
});

t.test("a reader that does not answer keeps its last position", async (t) => {
  const clock = new FakeClock();
  const asked: string[] = [];
  const readers = new PeerAndArchiveGtidTracker({
    clock,
    identity,
    log,
    login: () => Promise.resolve({ user: "agent", password: new Secret("x") }),
    open: ({ server }) => {
      asked.push(server.host);
      return Promise.reject(new Error("unreachable"));
    },
  });
  const hosts = [identity.endpointOf(0).host, identity.endpointOf(1).host, "main-2.elsewhere"];
  const members = hosts.map((host, ordinal) => a.row(ordinal, { host, port: 3306 }));
  const view = { server: "up", at: 0, member: a.member(0, { members }) } as const;
  const read = async (archived: () => Promise<string>) => {
    const reading = readers.read(view, 0, archived);
    await settle();
    await clock.advance(2_000);
    return [...await reading].map(([name, has]) => [name, has?.toString()]);
  };
  const gtids = "aaaaaaaa-0000-0000-0000-000000000000:1-5";
  const expected = [["main-1", undefined], [BINLOG_ARCHIVE_DISPLAY_NAME, gtids]];
  t.strictSame(await read(() => Promise.resolve(gtids)), expected);
  t.strictSame(asked, [hosts[1]], "no address outside the Cluster is contacted");
  t.strictSame(await read(() => Promise.reject(new Error("away"))), expected);
  t.strictSame(await read(() => new Promise(() => {})), expected, "nor is it waited for");
});

t.test("a joiner is a reader, and during its clone it needs the logs after its donor's position", async (t) => {
  const donor = identity.endpointOf(1);
  const rowsOf = (host: string, sql: string) => {
    if (sql.includes("clone_status")) {
      return [{ state: "In Progress", connection: 9, donor: `${donor.host}:${donor.port}` }];
    }
    if (!sql.includes("gtid_executed")) return [];
    return [host === donor.host ? { executed: `${a.GROUP}:1-70` } : { awaitsClone: 1 }];
  };
  const readers = new PeerAndArchiveGtidTracker({
    ...{ clock: new FakeClock(), identity, log },
    login: () => Promise.resolve({ user: "agent", password: new Secret("x") }),
    open: ({ server: { host } }) =>
      Promise.resolve(
        {
          query: (sql: string) => Promise.resolve(rowsOf(host, sql)),
          close() {},
          [Symbol.dispose]() {},
        } as never,
      ),
  });
  const sets = await readers.read({ member: { members: [] } } as never, 3, undefined);
  t.strictSame([...sets].map(([name, has]) => `${name} ${has}`), [
    `main-1 ${a.GROUP}:1-70`,
    `main-2 ${a.GROUP}:1-70`,
  ]);
});

t.test("the peer site needs no internal transactions, and all logs while it may be copying", async (t) => {
  const clock = new FakeClock();
  const readers = new PeerAndArchiveGtidTracker(
    { clock, identity, log, skippedByPeerSite } as never,
  );
  const groupName = "aaaaaaaa-0000-0000-0000-000000000000";
  const read = async (answers: boolean, purgedUpTo: number) => {
    const data = {
      groupName,
      executed: `${groupName}:1-20`,
      purged: `${groupName}:1-${purgedUpTo}`,
      metadata: { instances: [], site: { internal: `${groupName}:6` } },
    };
    const view = { member: { members: [] }, data } as never;
    const atPeerSite = () =>
      answers ? Promise.resolve(`${groupName}:1-5`) : Promise.reject(new Error("away"));
    return (await readers.read(view, 0, undefined, atPeerSite)).get("the peer site")?.toString();
  };
  t.equal(await read(false, 1), undefined);
  t.equal(await read(true, 1), `${groupName}:1-6`);
  t.equal(await read(false, 6), `${groupName}:1-6`);
  t.equal(await read(true, 9), `${groupName}:1-6`);
  t.equal(await read(false, 9), undefined);
});

t.test("an OOM kill is reported for an hour, and no other restart is", (t) => {
  const restarts = "1700000000 out-of-memory\n1700000060 signal-9\n1700000090 exit-16\n";
  t.match(outOfMemoryWarnings(restarts, 1_700_000_100_000), [{
    reason: "OutOfMemory",
    message: /at 2023-11-14T22:13:20Z .*spec\.resources\.server\.limits\.memory/,
  }]);
  t.strictSame(outOfMemoryWarnings(restarts, 1_700_003_600_000), []);
  t.strictSame(outOfMemoryWarnings("1700000060 signal-9\n", 1_700_000_100_000), []);
  t.strictSame(outOfMemoryWarnings("", 0), []);
  t.end();
});

t.test("DiskFull says what fills the volume, and what frees it", async (t) => {
  const mebibytes = (count: number): Buffer => Buffer.alloc(count * MIB, 1);
  const root = t.testdir({
    "data": {
      "binlog.index": "./binlog.000009\n./binlog.000010\n",
      "binlog.000009": mebibytes(4),
      "binlog.000010": mebibytes(1),
      "relay-bin-group_replication_applier.000002": mebibytes(1),
      "shop": { "orders.ibd": mebibytes(2) },
    },
    "data.before-1a2b3c4d": { "binlog.000001": mebibytes(3) },
  });
  mkdirSync(`${root}/errant/saved`, { recursive: true });
  linkSync(`${root}/data/binlog.000009`, `${root}/errant/saved/binlog.000009`);
  const volume = new DataVolumeFiles(root);
  t.strictSame(await volume.binaryLogs(), [
    { number: 9, bytes: 4 * MIB },
    { number: 10, bytes: MIB },
  ]);
  if (statSync(`${root}/data/binlog.000009`).blocks * 512 < 4 * MIB) {
    t.pass("disk usage", { skip: "this file system compresses files or counts their blocks late" });
    return;
  }
  const contents = { ...await volume.contents(), other: 0 };
  const { message } = diskProblemWaitAction({
    type: "full",
    since: 0,
    detail: describeVolumeUsage(contents),
  });
  t.match(message, /Raise storage in spec\.volumeClaimTemplate\. .*PURGE BINARY LOGS/);
  t.match(
    message,
    "holds 5 MiB of binary logs, 3 MiB of kept copies, 2 MiB of data, 1 MiB of relay logs",
  );
  t.match(
    describeVolumeUsage({ ...contents, kept: GIB }),
    /delete the folders errant and data\.before/,
  );
  t.match(describeVolumeUsage({ ...contents, data: GIB }), /DROP TABLE/);
});
