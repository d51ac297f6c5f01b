// Wires up `backup copy`. Unlike the other Jobs, this one uses the Kubernetes API: it writes its
// progress to the Cluster's status, with the permission that the Cluster's agents already have.

import { readFile } from "node:fs/promises";
import { loadConnection } from "../../access/connection.ts";
import { readOptionalFile } from "../../agent/init/files.ts";
import { readPasswordFile } from "../../agent/init/init.ts";
import { renderRecoveryPoint } from "../../api/backup/recovery-point.ts";
import { PEER_USER, type ReplicaSpec, USERNAME_KEY } from "../../api/cluster/replica-fields.ts";
import { clusters } from "../../api/group.ts";
import { PASSWORD_KEY } from "../../api/names.ts";
import { copyServer } from "../../migration/copy.ts";
import { type CopyReport, withCopyReport } from "../../migration/report.ts";
import { Secret, sourceCredentialFromSecret } from "../../base/secret.ts";
import { type CopyCommandConfig, OPERATOR_VERSION } from "../config.ts";
import { connect } from "../../kube/client.ts";
import { createExec } from "../../mysql/exec.ts";
import type { Login } from "../../mysql/session.ts";
import {
  type BackupOptions,
  type Deps,
  memberEndpointsOf,
  temporaryServerOf,
} from "../backup/run.ts";
import { writeJobResult } from "../backup/result-file.ts";

type Options = CopyCommandConfig & Pick<BackupOptions, "env"> & Deps;

const API_TIMEOUT_MS = 15_000;

export async function runCopy(options: Options, signal: AbortSignal): Promise<void> {
  const { clock, clusterName: name, log, podNamespace: namespace, podUid, request } = options;
  const connection = await loadConnection({ ...options, run: createExec(clock) });
  const userAgent = `mysql-operator-copy/${OPERATOR_VERSION}`;
  await using client = connect(connection, { userAgent, limitMs: API_TIMEOUT_MS, clock, log });
  const publish = (report: CopyReport): Promise<unknown> => {
    // The null removes the method that an earlier attempt has reported.
    const body = { status: { initialCopy: { podUid, method: null, ...report } } };
    const patch = { subresource: "status", body };
    return client.of(clusters).patch({ name, namespace }, patch, signal);
  };
  const copy = async (): Promise<string> => {
    const settings = {
      ...options,
      ...await temporaryServerOf(options),
      sourceLogin: await readSourceLogin(options),
      request: "cluster" in request
        ? { members: memberEndpointsOf({ ...options, clusterName: request.cluster }) }
        : request,
    };
    const point = await withCopyReport(
      { clock, log, publish },
      (reporter) => copyServer({ ...settings, ...reporter }, signal),
    );
    return renderRecoveryPoint(point);
  };
  await writeJobResult(options, copy);
}

async function readSourceLogin({ request, sourceDirectory }: Options): Promise<Login> {
  if (!("cluster" in request)) return await readReplicaLogin(request.replica, sourceDirectory);
  const ca = await readOptionalFile(`${sourceDirectory}/ca.crt`) || undefined;
  const password = new Secret(await readPasswordFile(`${sourceDirectory}/${PASSWORD_KEY}`));
  return { user: "root", password, ca };
}

/** The login at `spec.replica.source`, whose Secret is mounted in `directory`. */
export async function readReplicaLogin(
  { peer, source: { caBundle: ca, verifyIdentity } }: Omit<ReplicaSpec, "enabled">,
  directory: string,
): Promise<Login> {
  const read = async (key: string): Promise<string> => {
    const text = sourceCredentialFromSecret(await readFile(`${directory}/${key}`));
    if (text === "") throw new Error(`the source's Secret has no entry "${key}"`);
    return text;
  };
  const user = peer ? PEER_USER : await read(USERNAME_KEY);
  return { user, password: new Secret(await read(PASSWORD_KEY)), ca, verifyIdentity };
}
