// Connects a child process's standard input and output to a TCP port inside the cluster under test.

import { Duplex, type Readable, type Writable } from "node:stream";
import { inNamespace } from "../../fixtures/kubernetes/network.ts";
import { CLUSTER_LABEL } from "../../src/api/labels.ts";
import { apply, kubectl, kubectlArgv } from "./kubectl.ts";
import { currentPrefix } from "./local-cluster.ts";
import { isExternal } from "./testbed.ts";
import { waitFor } from "./wait.ts";

const NAMESPACE = "e2e-relay";
/** Either end may close first, and the other copy must not outlive it. */
const COPY = 'exec 3<>"/dev/tcp/$0/$1" 4<&0; cat <&3 & cat <&4 >&3 & wait -n; kill $(jobs -p)';

let relay: Promise<void> | undefined;

/**
 * Locally, socat runs in the control plane's network. An external cluster has a Pod for this, which
 * later files reuse.
 */
export async function relayCommand(address: string, port: number): Promise<string[]> {
  if (!isExternal) {
    const target = `TCP:${address}:${port},connect-timeout=5`;
    return [...inNamespace(`${currentPrefix()}-cp`), "socat", "-", target];
  }
  await (relay ??= startRelay());
  const exec = ["-n", NAMESPACE, "exec", "-i", "relay", "--"];
  return [...kubectlArgv(), ...exec, "bash", "-c", COPY, address, String(port)];
}

/** The Pod runs a member's image, because that has bash and the nodes can get it. */
function startRelay(): Promise<void> {
  const images = "jsonpath={.items[*].spec.containers[?(@.name=='mysql')].image}";
  const running = ["-l", CLUSTER_LABEL, "--field-selector=status.phase=Running"];
  return waitFor("the relay Pod", 120_000, async () => {
    const get = ["get", "pod/relay", "--ignore-not-found", "-o", "jsonpath={.status.phase}"];
    const phase = await kubectl(["-n", NAMESPACE, ...get]);
    if (phase !== "") return phase === "Running" || phase;
    const [image] = (await kubectl(["get", "pods", "-A", ...running, "-o", images])).split(" ");
    await apply(
      { apiVersion: "v1", kind: "Namespace", metadata: { name: NAMESPACE } },
      {
        ...{ apiVersion: "v1", kind: "Pod", metadata: { name: "relay", namespace: NAMESPACE } },
        spec: {
          automountServiceAccountToken: false,
          terminationGracePeriodSeconds: 0,
          securityContext: { runAsUser: 27 },
          containers: [{ name: "relay", image, command: ["sleep", "infinity"] }],
        },
      },
    );
    return "created";
  });
}

/** Joins a relay's standard output and input into one stream. */
export function stdioOf(child: { stdout: Readable; stdin: Writable }): Duplex {
  // @ts-expect-error: Node.js accepts a pair of its own streams, but its types list only web streams.
  return Duplex.from({ readable: child.stdout, writable: child.stdin });
}
