// Pure: the object that `kubectl mysql undo` creates, and the steps that it prints.

import { recoveryTargetSchema } from "../../api/backup/recovery-target.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { describeDisabledFeature } from "../../api/disabled-features.ts";
import { canonicalVariableName } from "../../mysql/config/enforced-settings.ts";
import { KubectlError } from "../kubectl.ts";

export type UndoFlags = {
  readonly into?: string | undefined;
  readonly "in-place"?: boolean | undefined;
};

/** The copy must neither act in the original's place nor receive its clients. */
const OMITTED_FIELDS = [
  "archive",
  "backupVolumeClaimTemplate",
  "certificateNames",
  "metrics",
  "paused",
  "replica",
  "services",
  "sidecars",
  "stopped",
  "topologySpreadConstraints",
  "verifySchedule",
];

/** `target` is the GTID of the first transaction to leave out, or a time. @throws KubectlError */
export function planUndo(
  cluster: Cluster,
  target: string,
  flags: UndoFlags,
): { readonly object: object; readonly steps: string } {
  const { apiVersion, metadata: { name, namespace }, spec } = cluster;
  const until = [{ gtid: target }, { time: target }].find((one) =>
    recoveryTargetSchema.safeParse(one).success
  );
  if (until === undefined) {
    throw new KubectlError(
      `"${target}" is neither a GTID from kubectl mysql changes nor a time such as 2026-01-02T03:04:05Z`,
    );
  }
  if (spec?.archive === undefined) {
    throw new KubectlError(`Cluster ${name} has no spec.archive; restore a Backup instead`);
  }
  const disabled = describeDisabledFeature("archive", cluster.status?.disabledFeatures);
  if (disabled !== undefined) throw new KubectlError(disabled);
  if (flags["in-place"] && flags.into) throw new KubectlError("give either --into or --in-place");
  if (flags["in-place"]) {
    const metadata = { generateName: `${name}-undo-`, namespace };
    return {
      object: { apiVersion, kind: "Restore", metadata, spec: { cluster: { name }, until } },
      steps:
        `The members stop once the target is checked, and all later writes are discarded. Follow it with kubectl get mysqlrestores -n ${namespace}\n`,
    };
  }
  const copy = flags.into ?? `${name}-undo`;
  return {
    object: {
      apiVersion,
      kind: "Cluster",
      metadata: { name: copy, namespace },
      spec: { ...specOfCopy(cluster), initFrom: { cluster: { name }, until } },
    },
    steps: describeCopyBack(name, copy, `-n ${namespace}`),
  };
}

function specOfCopy({ spec = {}, status }: Cluster): object {
  const { affinity, mysqld = {}, podMetadata, volumeClaimTemplate: claim } = spec;
  const storage = status?.volumeSize;
  const settings = Object.entries(mysqld).filter(([key]) =>
    canonicalVariableName(key) !== "event_scheduler"
  );
  return {
    ...Object.fromEntries(
      Object.entries(spec).filter(([field]) => !OMITTED_FIELDS.includes(field)),
    ),
    members: 1,
    deletionPolicy: "Delete",
    affinity: affinity?.nodeAffinity && { nodeAffinity: affinity.nodeAffinity },
    podMetadata: podMetadata?.annotations && { annotations: podMetadata.annotations },
    // A scheduled event may be what deleted the rows.
    mysqld: { ...Object.fromEntries(settings), event_scheduler: "OFF" },
    ...(claim && storage &&
      {
        volumeClaimTemplate: {
          ...claim,
          spec: { ...claim.spec, resources: { requests: { storage } } },
        },
      }),
  };
}

function describeCopyBack(name: string, copy: string, scope: string): string {
  return `${name} keeps running. To copy the table DB.T back, load its database beside the original:

  kubectl wait ${scope} mysqlcluster/${copy} --for=condition=Ready --timeout=24h
  kubectl get ${scope} mysqlcluster/${copy} -o jsonpath='{.status.restoredTo.warning}'
  kubectl mysql ${scope} export ${copy} undo.sql.gz --database DB
  kubectl mysql ${scope} import ${name} undo.sql.gz --rename DB=DB_undo

Then run this in kubectl mysql ${scope} connect ${name}, where ID is the primary key:

  CREATE TABLE IF NOT EXISTS DB.T LIKE DB_undo.T;  -- without foreign keys and triggers
  INSERT INTO DB.T SELECT * FROM DB_undo.T WHERE ID NOT IN (SELECT ID FROM DB.T);

If the table has generated columns, name its other columns in that statement.

A foreign key's CASCADE or SET NULL may have changed other tables, which kubectl mysql changes
does not always list. Restore their rows too, parents first. This query finds them:

  SELECT CONSTRAINT_SCHEMA, TABLE_NAME, REFERENCED_TABLE_NAME, DELETE_RULE, UPDATE_RULE
    FROM information_schema.REFERENTIAL_CONSTRAINTS WHERE UNIQUE_CONSTRAINT_SCHEMA = 'DB';

Finally, drop DB_undo, and run: kubectl delete ${scope} mysqlcluster ${copy}
`;
}
