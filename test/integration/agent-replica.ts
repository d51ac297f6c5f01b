// What the tests of spec.replica need to drive a Cluster of instances without Pods.

import { setTimeout as pause } from "node:timers/promises";
import { type InstanceReport, parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { clusters } from "../../src/api/group.ts";
import { pods, secrets } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../../src/api/labels.ts";
import { quoteSql } from "../../src/mysql/accounts/accounts.ts";
import { hashPassword } from "../../src/mysql/accounts/password-hash.ts";
import { FORM_MS } from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, type World } from "./operator-world.ts";

export const MOVER = { username: "mover", password: "it's \\ a ? päss" };
export const APP = { user: "app", password: "app" };
/** The salt is fixed, because a cut-over compares the accounts' hashes. */
export const CREATE_APP = [
  `CREATE USER app IDENTIFIED WITH caching_sha2_password AS ${
    quoteSql(hashPassword("app", "app"))
  }`,
  "GRANT ALL ON app.* TO app",
];
const ER_READ_ONLY = 1290;

export const sourceAt = (port: number) => ({
  host: "127.0.0.1",
  port,
  credentialsSecret: { name: "source" },
  insecureSkipTLSVerify: true,
});

export function siteIn(world: World, namespace: string) {
  const patch = (body: object) =>
    world.client.of(clusters).patch({ namespace, name: "main" }, { body }, LIMIT);
  return {
    patch,
    setReplica: (replica: object | null) => patch({ spec: { replica } }),
    annotate: (key: string, value: string | null | undefined) =>
      patch({ metadata: { annotations: { [key]: value } } }),
    createSecret: () =>
      world.client.of(secrets).create(
        {
          apiVersion: "v1",
          kind: "Secret",
          metadata: { namespace, name: "source" },
          stringData: MOVER,
        },
        LIMIT,
      ),
    /** Waits until "POD ROLE STATE: MESSAGE | CUTOVER" matches for an agent's report. */
    async until(expected: RegExp): Promise<InstanceReport> {
      let found: InstanceReport | undefined;
      await waitFor(`${namespace} reports ${expected}`, FORM_MS, async () => {
        const seen = (await world.list(pods, namespace)).map(({ metadata }) => {
          const report = parseInstanceReport(metadata.annotations?.[AGENT_REPORT_ANNOTATION]);
          const { cutover = "", message, role, state } = report?.replica ?? {};
          const text = `${metadata.name} ${role} ${state}: ${message} | ${cutover}`;
          if (expected.test(text)) found = report;
          return `${text} ${JSON.stringify([report?.waiting, report?.findings])}`;
        });
        return found !== undefined || seen.join("\n");
      });
      return found as InstanceReport;
    },
  };
}

/** Keeps trying to write to each instance as the application. The result stops and counts. */
export function keepWriting(
  instances: readonly Instance[],
): () => Promise<{ accepted: number; refused: number }> {
  const counts = { accepted: 0, refused: 0 };
  let isStopped = false;
  const loops = instances.map(async (instance) => {
    while (!isStopped) {
      const connection = await instance.connection(APP).catch(() => undefined);
      for (let isOpen = connection !== undefined; isOpen && !isStopped; await pause(20)) {
        await connection?.query("REPLACE INTO app.t VALUES (-1)").then(
          () => counts.accepted++,
          (error) => {
            isOpen = error.errno === ER_READ_ONLY;
            if (isOpen) counts.refused++;
          },
        );
      }
      connection?.end();
      await pause(100);
    }
  });
  return async () => {
    isStopped = true;
    await Promise.all(loops);
    return counts;
  };
}

export async function untilRow(instances: readonly Instance[], id: number): Promise<void> {
  for (const instance of instances) {
    await waitFor(
      `${instance.pod} has row ${id}`,
      FORM_MS,
      async () =>
        (await instance.sql(`SELECT 1 FROM app.t WHERE id = ${id}`)).length === 1 || "not yet",
    );
  }
}

export async function writeAsApp(instance: Instance, id: number): Promise<void> {
  const connection = await instance.connection(APP);
  await connection.query(`INSERT INTO app.t VALUES (${id})`).finally(() => connection.end());
}
