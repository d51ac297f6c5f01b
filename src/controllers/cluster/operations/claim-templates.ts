// A StatefulSet's volume claim templates are immutable, so each apply must repeat the existing ones.
// A new size or class reaches the volumes in another way (in-place/, move-volumes.ts). Any other
// change is refused.

import { requestedBytes } from "../../../api/cluster/volume-move.ts";
import type { StatefulSet } from "../../../api/kinds.ts";
import { describeFirstDifference } from "../../write/difference.ts";

type Template = NonNullable<StatefulSet["spec"]["volumeClaimTemplates"]>[number];

const CLASS_FIELDS = ["storageClassName", "volumeAttributesClassName"] as const;

export function keepClaimTemplates(
  rendered: StatefulSet,
  running: StatefulSet,
  dataVolume: string | undefined,
): { readonly statefulSet: StatefulSet; readonly refusals: readonly string[] } {
  const { volumeClaimTemplates: wanted = [], ...spec } = rendered.spec;
  const { volumeClaimTemplates: live = [] } = running.spec;
  const same = wanted.map((template) => {
    const name = template.metadata?.name;
    const existing = live.find(({ metadata }) => metadata?.name === name);
    return existing ? withExistingValues(template, existing, name === dataVolume) : template;
  });
  const change = describeFirstDifference({ template: same }, { template: live });
  // That comparison finds only added and changed fields, and so misses a removed label.
  const difference = change ??
    describeFirstDifference({ labels: labelsOf(live) }, { labels: labelsOf(wanted) });
  const templates = change === undefined ? same : live;
  return {
    statefulSet: {
      ...rendered,
      spec: templates.length === 0 ? spec : { ...spec, volumeClaimTemplates: templates },
    },
    refusals: difference === undefined ? [] : [
      "spec.volumeClaimTemplate: only the size and the classes of the data volumes can change, " +
      `and a backup volume can only grow (${difference}); revert the change`,
    ],
  };
}

/** Defaults that the API server has added are not copied, so that every apply sends the same object. */
function withExistingValues(template: Template, existing: Template, isData: boolean): Template {
  const { metadata = {} } = template;
  const labels = { ...existing.metadata?.labels, ...metadata.labels };
  const spec = { ...template.spec };
  const storage = existing.spec?.resources?.requests?.["storage"];
  if (storage !== undefined && (isData || requestedBytes(template) >= requestedBytes(existing))) {
    spec.resources = { ...spec.resources, requests: { ...spec.resources?.requests, storage } };
  }
  for (const field of isData ? CLASS_FIELDS : []) {
    const value = existing.spec?.[field];
    if (value === undefined) delete spec[field];
    else spec[field] = value;
  }
  const hasLabels = Object.keys(labels).length > 0;
  return { ...template, metadata: { ...metadata, ...(hasLabels && { labels }) }, spec };
}

function labelsOf(templates: readonly Template[]): object {
  return templates.map(({ metadata }) => metadata?.labels ?? {});
}
