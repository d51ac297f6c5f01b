// The resources of a Job's containers, and the sizes that follow from them.

import t from "tap";
import { SMALL_SERVER_RESOURCES } from "../../../../src/controllers/jobs/job-pod.ts";
import { withJobResources } from "../../../../src/controllers/jobs/job-resources.ts";
import { JOB_RESOURCES } from "../../../../src/controllers/jobs/storage-job.ts";
import { aCluster } from "../cluster/builders.ts";

const containers = [{ name: "mysql", resources: SMALL_SERVER_RESOURCES }, {
  name: "backup",
  resources: JOB_RESOURCES,
}];
const fit = (spec: object) =>
  withJobResources({ spec: { template: { spec: { containers } } } } as never, aCluster(spec)).spec
    .template.spec!.containers;

t.test("a Job has limits where the members have them", async (t) => {
  t.strictSame(fit({}).map(({ resources }) => resources), [SMALL_SERVER_RESOURCES, JOB_RESOURCES]);
  const limits = { memory: "8Gi", cpu: "50m" };
  t.strictSame(fit({ resources: { server: { limits } } }).map(({ resources }) => resources), [
    { requests: { cpu: "50m", memory: "640Mi" }, limits },
    { requests: { cpu: "50m", memory: "256Mi" }, limits: { ...limits, memory: "2Gi" } },
  ]);
});

t.test("the buffer pool, the workers and the transfers grow with the resources", async (t) => {
  const sizesOf = (spec: object) =>
    fit(spec).map(({ env }) => env?.[0]?.value).join(" ").match(/\d+/g)?.join();
  t.equal(sizesOf({}), "128,4,4");
  t.equal(
    sizesOf({
      jobResources: {
        server: { limits: { cpu: 4, memory: "8Gi" } },
        program: { requests: { memory: "1Gi" } },
      },
    }),
    "4096,16,16",
  );
});
