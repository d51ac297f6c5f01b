// Pure: the end-to-end files that cannot run on the cluster of E2E_KUBECONFIG, by what they need.

import { e2e } from "./test-steps.ts";

export const LOCAL_CLUSTER_ONLY: Readonly<Record<string, readonly string[]>> = {
  "node, disk or network faults": e2e(
    "{api-down,chaos,disk,expelled-primary,history,network-faults,pause,recovery-plans}",
  ),
  "the nodes' container runtime, to kill containers": e2e(
    "{backup,changes,creation,hung-agent,operators}",
  ),
  "the local image builds": e2e("{image,minimal-image,upgrade,foreign-keys}"),
  "the nodes' processes or network": e2e("{memory,pools}"),
  "the API server's audit log": e2e("{core,rbac}"),
};
