// What an agent does between the election of a standby's primary and that primary's first pass.

import t from "tap";
import { prepareForGroupAction } from "../../../../src/agent/standby/site-preparation.ts";
import { SiteTask } from "../../../../src/agent/standby/site-task.ts";
import { CLOSED_RECORD, type SiteRecord } from "../../../../src/mysql/standby/site-record.ts";

const member = {
  uuid: "a",
  viewId: "1:1",
  members: [{ uuid: "a", state: "ONLINE", role: "PRIMARY" }],
};
const dataWith = (site: SiteRecord) => ({ metadata: { site, instances: [] } });

t.test("a standby whose spec.replica was removed is never reported as writable", async (t) => {
  const roleFor = (site: SiteRecord) => {
    const task = new SiteTask(
      { clock: { monotonic: () => 0 }, metrics: { setReplica() {} } } as never,
    );
    const input = { cluster: { spec: {} }, local: { server: "up", member, data: dataWith(site) } };
    task.observe(input as never);
    return task.report.replica?.role;
  };
  t.equal(roleFor(CLOSED_RECORD), "Standby");
  t.equal(roleFor({ ...CLOSED_RECORD, openIn: "1" }), undefined);
});

t.test("no member joins until the primary admits administrators", async (t) => {
  const join = (superReadOnly: boolean) => {
    const peers = [{
      address: "p:1",
      reachable: true,
      member: { superReadOnly },
      data: dataWith(CLOSED_RECORD),
    }];
    const facts = { local: { server: "up", member }, peers };
    return prepareForGroupAction(
      { type: "add-instance", via: "p:1" },
      facts as never,
      {} as never,
    );
  };
  await t.rejects(join(true), /still has super_read_only on/);
  await t.resolves(join(false));
});

t.test("a switchover knows about the channel after the cached Cluster has expired", async (t) => {
  const mayHaveChannel = (data: object, ...clusters: (object | undefined)[]) => {
    const task = new SiteTask(
      { clock: { monotonic: () => 0 }, metrics: { setReplica() {} } } as never,
    );
    for (const cluster of clusters) {
      const input = { cluster, local: { server: "up", member, data } };
      task.observe(input as never);
    }
    return task.mayHaveChannel;
  };
  t.equal(mayHaveChannel(dataWith(CLOSED_RECORD), undefined), true, "from the site record");
  t.equal(mayHaveChannel({}, { spec: { replica: {} }, bootstrap: {} }, undefined), true);
  t.equal(mayHaveChannel({}, { spec: {}, bootstrap: {} }, undefined), false);
});
