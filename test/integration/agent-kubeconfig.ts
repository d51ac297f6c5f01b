// How an agent of the integration tests logs in at the API server.

import { join } from "node:path";
import { requestToken } from "../../fixtures/apiserver/tokens.ts";
import { LIMIT, type World } from "./operator-world.ts";

/** A kubeconfig with a token of the agents' ServiceAccount: they have the rights that the operator gives. */
export async function agentKubeconfig(
  world: World,
  namespace: string,
  folder: string,
): Promise<string> {
  const token = await requestToken(world.client, { namespace, name: "main-agent" }, LIMIT);
  const file = join(folder, "kubeconfig");
  world.server.writeKubeconfig(file, { token });
  return file;
}
