// Finds out which agent image a new member Pod would get, by creating a Pod as a dry run.
//
// An admission policy may rewrite images (for example, to a mirror) only when a Pod is created. An
// in-place agent upgrade patches an existing Pod, so it must use the rewritten image name itself.
// The node may be unable to pull the image under its original name.

import { type Pod, pods, type StatefulSet } from "../../../api/kinds.ts";
import { preflightPodName } from "../../../api/names.ts";
import { ApiError, isTooManyRequests } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { KubeRequest } from "../../../kube/request.ts";
import { resourcePath } from "../../../kube/resource.ts";
import { containerInTemplate, emptyDirsForClaimTemplates } from "../../member-template.ts";

/**
 * Submits a member's Pod as a dry run, and returns the agent image as admission control has
 * rewritten it. Returns undefined if the API server refuses the Pod, for example because of a
 * quota.
 */
export async function fetchAgentImageAfterAdmissionControl(
  client: KubeClient,
  statefulSet: StatefulSet,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const { spec } = await createPodAsDryRun(client, renderDryRunPod(statefulSet), signal);
    return spec.initContainers?.find(({ name }) => name === "agent")?.image;
  } catch (error) {
    if (error instanceof ApiError && error.httpStatus < 500 && !isTooManyRequests(error)) {
      return undefined;
    }
    throw error;
  }
}

export function createPodAsDryRun(
  client: KubeClient,
  pod: KubeObject,
  signal: AbortSignal,
): Promise<Pod> {
  const { namespace } = pod.metadata;
  const request: KubeRequest = {
    what: `create a Pod in ${namespace} as a dry run`,
    method: "POST",
    path: resourcePath(pods, { namespace }),
    query: { dryRun: "All" },
    headers: { "content-type": "application/json" },
    body: JSON.stringify(pod),
  };
  return client.raw<Pod>(request, signal);
}

/**
 * Renders a member Pod for the dry run. Every container gets the agent's small resource requests,
 * so that the Pod is unlikely to exceed a quota.
 */
export function renderDryRunPod(statefulSet: StatefulSet): Pod {
  const { template } = statefulSet.spec;
  const { containers, initContainers = [], volumes = [] } = template.spec;
  const { resources = {} } = containerInTemplate(template, "agent");
  // A generated name would change the message of a refusal with every attempt.
  const name = `${preflightPodName(statefulSet.metadata.name)}-image`;
  const { namespace = "" } = statefulSet.metadata;
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { ...template.metadata, name, namespace },
    spec: {
      ...template.spec,
      initContainers: initContainers.map((container) => ({ ...container, resources })),
      containers: containers.map((container) => ({ ...container, resources })),
      volumes: [...volumes, ...emptyDirsForClaimTemplates(statefulSet)],
    },
  };
}
