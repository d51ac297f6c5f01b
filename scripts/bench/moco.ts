// Measures MOCO's controller on the same API server, with simulated StatefulSets and Pods. Its
// clustering manager, which queries every mysqld, is turned off because there are no servers. A
// change is a member becoming ready or unready. Like a report of our agents, it leads to a status
// update.

import { readFileSync } from "node:fs";
import { copyFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { makeCertificate } from "../../fixtures/apiserver/certificates.ts";
import { freePort, Program } from "../../fixtures/apiserver/programs.ts";
import { statefulSets } from "../../src/api/kinds.ts";
import type { Condition } from "../../src/api/conditions.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import { applyAll, LIMIT, waitFor, type World } from "../../test/integration/operator-world.ts";
import { untilIdle } from "./controller-metrics.ts";
import { podOf } from "./fleet.ts";
import { inParallel } from "./load.ts";
import { cpuSeconds, residentMb } from "./usage.ts";

export type PeerFigures = {
  readonly startS: number;
  readonly startCpuS: number;
  readonly residentMb: number;
  readonly changeCpuMs: number;
};

type MySqlCluster = KubeObject & { spec: object; status?: { conditions?: Condition[] } };

const LIMIT_MS = 600_000;
const SYSTEM = "moco-system";
const NAMESPACE = "moco";
const CONTROLLER = "mysqlcluster";
const CLUSTERS = {
  group: "moco.cybozu.com",
  version: "v1beta2",
  kind: "MySQLCluster",
  plural: "mysqlclusters",
  namespaced: true,
} as const;

/** A stub of cert-manager's CRD. MOCO creates Certificates but does not wait for them. */
const CERTIFICATES = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: certificates.cert-manager.io }
spec:
  group: cert-manager.io
  names: { kind: Certificate, listKind: CertificateList, plural: certificates, singular: certificate }
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } }
`;

const nameOf = (n: number): string => `shop-${String(n).padStart(4, "0")}`;

export class Moco {
  readonly #world: World;
  readonly #program: string;
  readonly #count: number;
  readonly #certificates: string;
  #starts = 0;

  /** `program` is the path of the controller binary. Its CRDs are in `program`.crds.yaml. */
  static async prepare(
    world: World,
    { program, count }: { program: string; count: number },
  ): Promise<Moco> {
    const moco = new Moco(world, program, count);
    await moco.#prepare();
    return moco;
  }

  private constructor(world: World, program: string, count: number) {
    this.#world = world;
    this.#program = program;
    this.#count = count;
    this.#certificates = join(world.server.dir, "moco");
  }

  async #prepare(): Promise<void> {
    const { client, server: { dir } } = this.#world;
    await mkdir(this.#certificates);
    makeCertificate(dir, "moco", { cn: "localhost" });
    const files = { "ca.crt": "ca.crt", "moco.crt": "tls.crt", "moco.key": "tls.key" };
    for (const [from, to] of Object.entries(files)) {
      await copyFile(join(dir, from), join(this.#certificates, to));
    }
    await applyAll(client, CERTIFICATES);
    await applyAll(client, readFileSync(`${this.#program}.crds.yaml`, "utf8"));
    for (const name of [SYSTEM, NAMESPACE]) await this.#world.namespace(name);
    await waitFor("its CRDs are served", LIMIT_MS, async () => {
      await client.of(CLUSTERS).list({}, LIMIT);
      return true;
    });
    await inParallel(this.#count, (n) => client.of(CLUSTERS).create(clusterOf(n), LIMIT));
    const { program, port } = await this.#start();
    await untilIdle(port, CONTROLLER, this.#count);
    const sets = (await client.of(statefulSets).list({ namespace: NAMESPACE }, LIMIT)).items;
    if (sets.length !== this.#count) {
      throw new Error(
        `MOCO made ${sets.length} of ${this.#count} StatefulSets: ${program.lastOutput}`,
      );
    }
    const all = sets.flatMap((set) => [0, 1, 2].map((ordinal) => podOf(set, ordinal)));
    await inParallel(all.length, (n) => this.#world.server.etcd.put("pods", all.slice(n, n + 1)));
    await inParallel(sets.length, (n) => this.#setReady(nameOf(n), 3));
    await this.#untilReady(this.#count);
    await program.kill();
  }

  /** Restarts the controller and makes `rate` changes a second for the given time. */
  async measure({ rate, seconds }: { rate: number; seconds: number }): Promise<PeerFigures> {
    const began = performance.now();
    const { program, port } = await this.#start();
    const pid = program.pid ?? 0;
    await untilIdle(port, CONTROLLER, this.#count);
    const startS = (performance.now() - began) / 1000;
    const startCpuS = cpuSeconds(pid);
    const from = performance.now();
    const sending: Promise<unknown>[] = [];
    const changes = rate * seconds;
    for (let n = 0; n < changes; n++) {
      const wait = from + n / rate * 1000 - performance.now();
      if (wait > 1) await new Promise((resolve) => setTimeout(resolve, wait));
      const ready = Math.floor(n / this.#count) % 2 === 0 ? 2 : 3;
      sending.push(this.#setReady(nameOf(n % this.#count), ready));
    }
    await Promise.all(sending);
    const rounds = Math.floor(changes / this.#count);
    const rest = changes % this.#count;
    await this.#untilReady(rounds % 2 === 0 ? this.#count - rest : rest);
    await untilIdle(port, CONTROLLER, this.#count);
    const changeCpuMs = (cpuSeconds(pid) - startCpuS) / changes * 1000;
    const figures = { startS, startCpuS, changeCpuMs, residentMb: residentMb(pid).now };
    await program.kill();
    return figures;
  }

  async #start(): Promise<{ program: Program; port: number }> {
    const metrics = await freePort();
    const probes = await freePort();
    const webhooks = await freePort();
    const { dir, kubeconfig } = this.#world.server;
    const program = new Program("moco", [
      "env",
      `KUBECONFIG=${kubeconfig}`,
      `POD_NAMESPACE=${SYSTEM}`,
      this.#program,
      `--metrics-addr=127.0.0.1:${metrics}`,
      `--health-probe-addr=127.0.0.1:${probes}`,
      `--webhook-addr=127.0.0.1:${webhooks}`,
      `--cert-dir=${this.#certificates}`,
      `--grpc-cert-dir=${this.#certificates}`,
      // A new election id avoids waiting for the killed predecessor's Lease. The throttle defaults
      // to 20 requests a second.
      `--leader-election-id=moco-${++this.#starts}`,
      "--apiserver-qps-throttle=10000",
    ], join(dir, "moco.log"));
    await waitFor("MOCO serves its metrics", 60_000, async () => {
      if (!program.running) throw new Error(`MOCO ended: ${program.lastOutput}`);
      await fetch(`http://127.0.0.1:${metrics}/metrics`);
      return true;
    });
    return { program, port: metrics };
  }

  /** Writes the status that the StatefulSet controller would write. */
  #setReady(cluster: string, ready: number): Promise<unknown> {
    const status = {
      observedGeneration: 1,
      replicas: 3,
      readyReplicas: ready,
      availableReplicas: ready,
      currentRevision: "1",
      updateRevision: "1",
      currentReplicas: 3,
      updatedReplicas: 3,
    };
    const ref = { namespace: NAMESPACE, name: `moco-${cluster}` };
    const change = { body: { status }, subresource: "status" };
    return this.#world.client.of(statefulSets).patch(ref, change, LIMIT);
  }

  async #untilReady(count: number): Promise<void> {
    await waitFor(`${count} clusters of MOCO are ready`, LIMIT_MS, async () => {
      const { items } = await this.#world.client.of(CLUSTERS).list({ namespace: NAMESPACE }, LIMIT);
      const ready = (items as MySqlCluster[]).filter(({ status }) =>
        status?.conditions?.some(({ type, status }) =>
          type === "StatefulSetReady" && status === "True"
        )
      );
      return ready.length === count || `${ready.length} are`;
    });
  }
}

function clusterOf(n: number): MySqlCluster {
  return {
    apiVersion: "moco.cybozu.com/v1beta2",
    kind: "MySQLCluster",
    metadata: {
      name: nameOf(n),
      namespace: NAMESPACE,
      annotations: { "moco.cybozu.com/clustering-stopped": "true" },
    },
    spec: {
      replicas: 3,
      serverIDBase: 1000 + n * 10,
      podTemplate: { spec: { containers: [{ name: "mysqld", image: "x/y:1" }] } },
      volumeClaimTemplates: [{
        metadata: { name: "mysql-data" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
      }],
    },
  };
}
