// `kubectl mysql maintain`: starts the work that waits for the maintenance window.

import type { Cluster } from "../api/cluster/cluster.ts";
import { isConditionTrue } from "../api/conditions.ts";
import { START_MAINTENANCE_ANNOTATION } from "../api/labels.ts";
import { defineCommand, YES_FLAG } from "./cli/command.ts";
import { type Confirm, terminalConfirm } from "./cli/terminal.ts";
import { wrap } from "./cli/wrap.ts";
import { annotate, getCluster } from "./cluster-commands.ts";
import { type Kubectl, KubectlError } from "./kubectl.ts";

const IRREVERSIBLE = "An upgrade to another MySQL series cannot be undone.";

export const MAINTAIN_COMMAND = defineCommand({
  args: ["CLUSTER"],
  summary: "Start the work that waits for the maintenance window",
  description: "The operator then restarts or upgrades the members one at a time, and switches " +
    `the primary over. ${IRREVERSIBLE}`,
  flags: YES_FLAG,
  examples: { "Start now": "maintain main" },
  async run(kubectl, [name = ""], { yes }) {
    return {
      text: `${await startMaintenance(kubectl, name, yes ? undefined : terminalConfirm())}\n`,
    };
  },
});

/** @throws KubectlError */
export async function startMaintenance(
  kubectl: Kubectl,
  name: string,
  confirm: Confirm | undefined,
): Promise<string> {
  const { metadata, spec, status }: Cluster = getCluster(kubectl, name);
  const subject = `${metadata.namespace}/${name}`;
  const waiting = status?.maintenance?.waiting?.join(", and ");
  // Until then, the operator may still find that a change needs a restart.
  const isApplied = status?.observedGeneration === metadata.generation &&
    isConditionTrue(status?.conditions, "Applied");
  if (spec?.maintenanceWindow === undefined || waiting === undefined && isApplied) {
    return `Nothing waits for a maintenance window in ${subject}`;
  }
  const work = waiting ?? "whatever the latest spec needs";
  if (confirm !== undefined) {
    const warning = wrap(`${subject}: this starts ${work}. ${IRREVERSIBLE}`);
    if (!await confirm(`${warning}\nContinue?`)) {
      throw new KubectlError(`the maintenance of ${subject} was not started`);
    }
    if (getCluster(kubectl, name).metadata.generation !== metadata.generation) {
      throw new KubectlError(`the spec of ${subject} has changed meanwhile; repeat the command`);
    }
  }
  annotate(kubectl, name, `${START_MAINTENANCE_ANNOTATION}=now`);
  return `Requested ${work}. Follow it with kubectl mysql status ${name} -n ${metadata.namespace} --watch`;
}
