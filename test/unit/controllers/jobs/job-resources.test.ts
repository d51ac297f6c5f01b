// The resources of a Job's containers, and the sizes that follow from them.

import t from "tap";
import {
  SMALL_SERVER_RESOURCES,
  temporaryDataVolume,
} from "../../../../src/controllers/jobs/job-pod.ts";
import { withJobResources } from "../../../../src/controllers/jobs/job-resources.ts";
import { JOB_RESOURCES } from "../../../../src/controllers/jobs/storage-job.ts";
import { aCluster, aPod, onEmptyDir } from "../cluster/builders.ts";

const containers = [
  { name: "mysql", resources: SMALL_SERVER_RESOURCES },
  { name: "backup", resources: JOB_RESOURCES },
];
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

t.test("Node.js has a thread for each transfer", async (t) => {
  const threadsOf = (memory: string) =>
    fit({ jobResources: { program: { requests: { memory } } } })[1]?.env
      ?.find(({ name }) => name === "UV_THREADPOOL_SIZE")?.value;
  t.strictSame(["128Mi", "1Gi"].map(threadsOf), ["4", "16"]);
});

t.test("the temporary volume is like a member's, except where jobVolume differs", async (t) => {
  const members = {
    accessModes: ["ReadWriteOncePod"],
    resources: { requests: { storage: "5Gi" } },
    storageClassName: "ssd",
    volumeAttributesClassName: "fast",
  };
  const { volumeAttributesClassName: _, ...plain } = members;
  const local = { ...plain, accessModes: ["ReadWriteOnce"], storageClassName: "local" };
  const rows: [object | undefined, object][] = [
    [undefined, members],
    [{ size: "9Gi" }, { ...members, resources: { requests: { storage: "9Gi" } } }],
    [{ volumeAttributesClassName: "faster" }, { ...members, volumeAttributesClassName: "faster" }],
    [{ volumeAttributesClassName: "" }, plain],
    [{ storageClassName: "ssd" }, members],
    [{ storageClassName: "local" }, local],
  ];
  const template = { spec: { containers: [{ name: "mysql" }] } } as never;
  const claimFor = (spec: object) =>
    temporaryDataVolume(template, aCluster(spec))[0]?.ephemeral?.volumeClaimTemplate?.spec;
  for (const [jobVolume, expected] of rows) {
    t.strictSame(claimFor({ volumeClaimTemplate: { spec: members }, jobVolume }), expected);
  }
  t.match(claimFor({}), { resources: { requests: { storage: "10Gi" } } });
  const withoutVolumes = (spec: object) => temporaryDataVolume(onEmptyDir(aPod(0)), aCluster(spec));
  t.strictSame(withoutVolumes({ volumeClaimTemplate: { spec: members } }), []);
  t.match(withoutVolumes({ jobVolume: { size: "1Gi" } })[0]?.ephemeral?.volumeClaimTemplate?.spec, {
    resources: { requests: { storage: "1Gi" } },
  });
});
