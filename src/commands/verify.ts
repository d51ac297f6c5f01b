// Wires up `verify`, the Job that compares a Cluster's data. It writes its report to the Cluster's
// status, with the permission that the Cluster's agents already have.

import { loadConnection } from "../access/connection.ts";
import type { VerificationReport } from "../api/cluster/verification.ts";
import { clusters } from "../api/group.ts";
import { podName } from "../api/names.ts";
import { OPERATOR_VERSION, type VerifyCommandConfig } from "./config.ts";
import { connect } from "../kube/client.ts";
import { createExec } from "../mysql/exec.ts";
import { type BackupOptions, type Deps, memberEndpointsOf, rootLogin } from "./backup/run.ts";
import { writeJobResult } from "./backup/result-file.ts";
import { readReplicaLogin } from "./migration/copy.ts";
import { Findings } from "../verify/findings.ts";
import { withPublishedReport } from "../verify/publish.ts";
import { verifyData, type VerifyOptions } from "../verify/verify.ts";

type Options = VerifyCommandConfig & Pick<BackupOptions, "env"> & Deps;

const API_TIMEOUT_MS = 15_000;
/** Outlasts a failover and a member's restart. */
const PATIENCE_MS = 120_000;

export async function runVerify(options: Options, signal: AbortSignal): Promise<void> {
  const { clock, clusterName: name, log, podNamespace: namespace, request } = options;
  const connection = await loadConnection({ ...options, run: createExec(clock) });
  const userAgent = `mysql-operator-verify/${OPERATOR_VERSION}`;
  await using client = connect(connection, { userAgent, limitMs: API_TIMEOUT_MS, clock, log });
  const publish = (report: VerificationReport): Promise<unknown> => {
    const body = [
      { op: "test", path: "/status/verification/job", value: request.job },
      { op: "test", path: "/status/verification/state", value: "Running" },
      { op: "add", path: "/status/verification/report", value: report },
    ];
    const patch = { subresource: "status", contentType: "json", body } as const;
    return client.of(clusters).patch({ name, namespace }, patch, signal);
  };
  const shared = { findings: new Findings(log), clock, log };
  const { absent, loadPercent, scope } = request;
  const limits = { absent, loadPercent, scope, patienceMs: PATIENCE_MS };
  const verify = (signal: AbortSignal): Promise<void> =>
    verifyData({ ...shared, ...limits, ...serversOf(options), signal });
  await writeJobResult(options, () => withPublishedReport({ ...shared, publish, signal }, verify));
}

function serversOf(options: Options): Pick<VerifyOptions, "members" | "source"> {
  const { clusterName, request: { members: count, replica }, sourceDirectory } = options;
  const members = new Map(
    memberEndpointsOf(options).slice(0, count).map((endpoint, ordinal) => [
      podName(clusterName, ordinal),
      { endpoint, login: () => rootLogin(options) },
    ]),
  );
  if (replica === undefined) return { members };
  const source = {
    endpoint: { host: replica.source.host, port: replica.source.port },
    login: () => readReplicaLogin(replica, sourceDirectory),
    isPeer: replica.peer,
    isDelayed: replica.delaySeconds > 0,
  };
  return { members, source };
}
