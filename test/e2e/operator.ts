// The operator's own Deployment: there or not, and which of its replicas leads.

import { OPERATOR_NAMESPACE } from "../../fixtures/kubernetes/plan.ts";
import { killContainer } from "./faults.ts";
import { kubectl, kubectlArgv, kubectlJson, run } from "./kubectl.ts";
import { waitFor } from "./wait.ts";

export { OPERATOR_NAMESPACE };
/** The namespace of an installation that was not made from deploy/install. */
export const EARLIER_NAMESPACE = "mysql-operator";
export const OPERATOR_ACCOUNT = `system:serviceaccount:${OPERATOR_NAMESPACE}:mysql-operator`;
const SELECTOR = "app.kubernetes.io/name=mysql-operator";
type Pod = { metadata: { name: string; deletionTimestamp?: string }; spec: { nodeName: string } };

/** Deletes the operator's Deployment or applies it again, and waits until that is a fact. */
export async function operatorIs(there: boolean): Promise<void> {
  if (!there) {
    await kubectl(["-n", OPERATOR_NAMESPACE, "delete", "deployment", "mysql-operator"]);
    await waitFor("the operator gone", 60_000, async () => {
      const left = (await operatorPods()).length;
      return left === 0 || `${left} Pods left`;
    });
    return;
  }
  await kubectl(["apply", "-k", "fixtures/kubernetes/overlay"]);
  await waitForOperatorRollout();
}

/** Removes an operator and its cluster-wide permissions. `kubectl delete -k` would also delete the CRDs. */
export async function removeOperator(namespace: string): Promise<void> {
  type Binding = { metadata: { name: string }; subjects?: { namespace?: string }[] };
  await kubectl(["delete", "namespace", namespace, "--ignore-not-found"], { limitMs: 300_000 });
  const { items } = await kubectlJson<{ items: Binding[] }>(["get", "clusterrolebindings"]);
  for (const { metadata, subjects = [] } of items) {
    if (subjects.some((subject) => subject.namespace === namespace)) {
      await kubectl(["delete", "clusterrolebinding", metadata.name]);
    }
  }
}

/** Waits until the operator's Deployment is rolled out. A timeout reports the state of its Pods. */
export function waitForOperatorRollout(namespace = OPERATOR_NAMESPACE): Promise<void> {
  return waitFor("the operator rolled out", 120_000, async () => {
    const rollout = ["rollout", "status", "deployment/mysql-operator", "--watch=false"];
    const status = await kubectl(["-n", namespace, ...rollout]);
    if (status.includes("successfully rolled out")) return true;
    return status + await kubectl(["-n", namespace, "get", "pods", "-o", "wide"]);
  }, 2000);
}

/** The last lines of each replica's log (-1 for all), in whichever namespace the operator runs. */
export async function operatorLogs(lines: number): Promise<string> {
  const find = [
    "get",
    "deployments",
    "-A",
    "-l",
    SELECTOR,
    "-o",
    "jsonpath={..metadata.namespace}",
  ];
  const namespace = (await run([...kubectlArgv(), ...find])).stdout;
  const logs = ["-n", namespace, "logs", "-l", SELECTOR, `--tail=${lines}`, "--prefix"];
  return namespace === "" ? "" : (await run([...kubectlArgv(), ...logs])).stdout;
}

export async function operatorPods(namespace = OPERATOR_NAMESPACE): Promise<Pod[]> {
  return (await kubectlJson<{ items: Pod[] }>(["-n", namespace, "get", "pods", "-l", SELECTOR]))
    .items;
}

/**
 * SIGKILL of one replica's container; its Pod goes with it, so that the next one starts at once and not
 * when the kubelet's back-off for crashed containers is over.
 */
export async function killOperator({ metadata: { name }, spec }: Pod): Promise<void> {
  await killContainer(spec.nodeName, {
    pod: name,
    container: "operator",
    namespace: OPERATOR_NAMESPACE,
  });
  await kubectl(["-n", OPERATOR_NAMESPACE, "delete", "pod", name, "--grace-period=0", "--force"]);
}

/** Who holds the leader Lease, by the Lease's own words: a Pod's name and what tells its processes apart. */
export async function leaseHolder(): Promise<string> {
  type Lease = { spec: { holderIdentity?: string } };
  const lease = await kubectlJson<Lease>([
    "-n",
    OPERATOR_NAMESPACE,
    "get",
    "lease",
    "mysql-operator",
  ]);
  return lease.spec.holderIdentity ?? "";
}

/** The Pod that holds the leader Lease; undefined when none that exists does. */
export async function leader(): Promise<Pod | undefined> {
  const holder = await leaseHolder();
  return (await operatorPods()).find((pod) => holder.startsWith(pod.metadata.name));
}
