// Reads the operator's image from its own Pod. The full image is the default for the agents' image.
// The minimal image must never become the agents' image, because no member would start.

import { pods } from "../../api/kinds.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { isForbidden } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import { FULL_IMAGE_REMEDY } from "../process-flags.ts";

export type OwnPod = { readonly name: string; readonly namespace: string };

const RETRY_MS = 2_000;

/**
 * Returns the image of the operator's container, for the agents to run. A kustomize overlay
 * therefore has to change the full image only in the operator's Deployment.
 */
export async function readOwnImage(
  { name, namespace }: OwnPod,
  client: KubeClient,
  signal: AbortSignal,
): Promise<string> {
  const pod = `Pod ${namespace}/${name}`;
  const remedy = "set --mysql-agent-image or OPERATOR_IMAGE";
  const found = await client.of(pods).get({ name, namespace }, signal).catch((cause) => {
    throw new Error(`cannot read ${pod} to find the agents' image; ${remedy}`, { cause });
  });
  const image = found?.spec.containers.find((container) => container.name === "operator")?.image;
  if (image === undefined) {
    throw new Error(`there is no ${pod} with a container "operator"; ${remedy}`);
  }
  return image;
}

/**
 * Checks that the agents' image is not the minimal image that this process runs from. It waits for
 * an unreachable API server. If the operator may not read its Pod, it only warns.
 * @throws if the images are the same
 */
export async function refuseOwnImage(
  pod: OwnPod,
  agentImage: string,
  { client, clock, log }: { client: KubeClient; clock: Clock; log: Logger },
  signal: AbortSignal,
): Promise<void> {
  let own: string | undefined;
  while (!signal.aborted) {
    try {
      const containers = (await client.of(pods).get(pod, signal))?.spec.containers ?? [];
      own = (containers.find(({ name }) => name === "operator") ?? containers[0])?.image;
      break;
    } catch (error) {
      log.warn("cannot read the operator's Pod to check that the agents' image is another one", {
        err: describeError(error),
      });
      if (isForbidden(error)) break;
      await clock.sleep(RETRY_MS, signal).catch(() => {}); // an abort ends the loop
    }
  }
  if (own !== agentImage) return;
  throw new Error(
    `The agents' image ${agentImage} is the operator's minimal image, which cannot run agents: ${FULL_IMAGE_REMEDY}`,
  );
}
