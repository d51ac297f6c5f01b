import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import { HostsFile } from "../../../../../src/agent/init/hosts-file.ts";
import { resolveByHostsFile } from "../../../../../src/agent/observe/names.ts";
import { MemberAddressWriter } from "../../../../../src/agent/tasks/network/member-addresses.ts";
import { selectorLabels } from "../../../../../src/api/labels.ts";
import { silentLogger as log } from "../../../../../src/base/log.ts";
import { ApiError } from "../../../../../src/kube/api-error.ts";
import { FakeClock } from "../../../base/fake-clock.ts";
import * as a from "../../builders.ts";
import { pollTask, settleTask } from "../../poll-task.ts";

const NONE = "255.255.255.255";
const pod = (podIP: string, more = {}, cluster = "main") => ({
  metadata: { labels: selectorLabels(cluster) },
  status: { podIP, ...more },
});

function setUp(t: Test, own = "10.0.0.10") {
  const folder = mkdtempSync(join(tmpdir(), "hosts-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "hosts");
  writeFileSync(path, `${own}\t${a.hostOf(0)}\tmain-0\n`);
  const hosts = HostsFile.openIfMounted(path)!;
  const clock = new FakeClock();
  const world = {
    objects: { "main-1": pod("10.0.0.11"), "main-2": pod("10.0.0.12") } as Record<string, unknown>,
    dns: {} as Record<string, string>,
    apiError: undefined as Error | undefined,
    reads: [] as string[],
  };
  const get = ({ name }: { name: string }) => {
    world.reads.push(name);
    return world.apiError ? Promise.reject(world.apiError) : Promise.resolve(world.objects[name]);
  };
  const queryDns = (name: string) =>
    world.dns[name] ? Promise.resolve(world.dns[name]) : Promise.reject(new Error("ETIMEOUT"));
  const client = { of: () => ({ get }) } as never;
  const start = () =>
    new MemberAddressWriter({ client, clock, hosts, identity: a.identity(0), log, queryDns });
  const run = async (task: MemberAddressWriter, local = a.up(a.outside(0)), ms = 5_000) => {
    await clock.advance(ms);
    pollTask(task, { local, cluster: a.cluster() }, clock);
    await settleTask(task);
  };
  const addresses = () => [1, 2, 3].map((ordinal) => hosts.lookUp(a.hostOf(ordinal)));
  return { addresses, hosts, path, run, start, world };
}

t.test("a name has its Pod's address, or one that fails at once", async (t) => {
  const dual = { podIPs: [{ ip: "10.0.0.22" }, { ip: "fd00::22" }] };
  const rows: [string, unknown, string, string?][] = [
    ["a new Pod", pod("10.0.0.22"), "10.0.0.22"],
    ["no Pod", undefined, NONE],
    ["a Pod without an address", { metadata: { labels: selectorLabels("main") } }, NONE],
    ["a Pod that has ended", pod("10.0.0.22", { phase: "Failed" }), NONE],
    ["another owner's Pod", pod("10.0.0.22", {}, "other"), NONE],
    ["an outdated address that is now the local one", pod("10.0.0.10"), NONE],
    ["dual stack with IPv4 Services", pod("10.0.0.22", dual), "10.0.0.22", "IPv4"],
    ["dual stack with IPv6 Services", pod("10.0.0.22", dual), "fd00::22", "IPv6"],
  ];
  for (const [name, object, expected, family] of rows) {
    const { addresses, run, start, world } = setUp(t);
    world.objects["main-primary"] = { spec: { ipFamilies: [family] } };
    const task = start();
    await run(task);
    world.objects["main-2"] = object;
    await run(task);
    t.strictSame(addresses(), ["10.0.0.11", expected, NONE], name);
  }
  const { addresses, run, start } = setUp(t, "fd00::10");
  await run(start());
  t.equal(addresses()[2], "ff00::", "an IPv6 Pod gets an IPv6 placeholder");
});

t.test("a Pod that cannot be read has DNS's address, or else its last one", async (t) => {
  for (const error of [new Error("timeout"), new ApiError("get", 403, { status: {} })]) {
    const { addresses, run, start, world } = setUp(t);
    const task = start();
    await run(task);
    world.apiError = error;
    world.dns[a.hostOf(2)] = "10.0.0.22";
    await run(task);
    t.strictSame(addresses(), ["10.0.0.11", "10.0.0.22", NONE], error.message);
    world.dns[a.hostOf(3)] = "10.0.0.13";
    await run(task, undefined, 30_000);
    t.equal(addresses()[2], "10.0.0.13", "a member that the agent knows nothing of resolves too");
    world.apiError = undefined;
    await run(task);
    t.strictSame(addresses(), ["10.0.0.11", "10.0.0.12", NONE], "the API server is back");
  }
});

t.test("the entries stay after the agent's stop, and the next one needs no lookup", async (t) => {
  const { addresses, run, start, world } = setUp(t);
  const task = start();
  await run(task);
  start();
  t.strictSame(addresses(), ["10.0.0.11", "10.0.0.12", NONE], "after a kill");
  task.close();
  t.strictSame(addresses(), ["10.0.0.11", "10.0.0.12", NONE], "after a stop");
  world.apiError = new Error("timeout");
  const next = start();
  t.strictSame(addresses(), ["10.0.0.11", "10.0.0.12", NONE]);
  await run(next);
  t.strictSame(addresses(), ["10.0.0.11", "10.0.0.12", NONE]);
});

t.test("the entries that an agent of 0.6.0 has disabled take effect at the start", async (t) => {
  const { addresses, path, run, start } = setUp(t);
  await run(start());
  writeFileSync(path, readFileSync(path, "utf8").replace(/^(\S+) {2}/gm, "#$1 "));
  t.strictSame(addresses(), [undefined, undefined, undefined]);
  start();
  t.strictSame(addresses(), ["10.0.0.11", "10.0.0.12", NONE]);
});

t.test("the Pods of a healthy group are read every 30 s", async (t) => {
  const { run, start, world } = setUp(t);
  const task = start();
  for (let second = 0; second < 60; second++) await run(task, a.up(a.member(0)), 1_000);
  t.equal(world.reads.filter((name) => name === "main-1").length, 2);
});

t.test("the agent connects to the file's address without a lookup", async (t) => {
  const { hosts, run, start } = setUp(t);
  await run(start());
  const open = resolveByHostsFile(({ server }) => Promise.resolve(server.host as never), hosts);
  const to = (host: string) => open({ server: { host, port: 3306 } } as never);
  t.equal(await to(a.hostOf(1)), "10.0.0.11");
  t.equal(await to("elsewhere"), "elsewhere");
  await t.rejects(to(a.hostOf(3)), { message: /no Pod with an address/, alive: false });
});
