// Wires up `kubectl mysql import` and `export`.

import process from "node:process";
import { setFlagsFromString } from "node:v8";
import { describeStandbyRefusal } from "../../api/backup/standby.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { systemClock } from "../../base/clock.ts";
import { DumpError } from "../../mysql/dump/error.ts";
import { openDumpFile } from "../../mysql/dump/source/file.ts";
import { terminalConfirm } from "../cli/terminal.ts";
import type { Kubectl } from "../kubectl.ts";
import { checkTrust } from "../trust.ts";
import { exportDump, type ExportOptions } from "./export.ts";
import { importDump, type ImportFlags, parseImportFlags } from "./import.ts";
import { connectThroughKubectl, connectToMember } from "./members.ts";
import { createProgress } from "./progress.ts";

export type TransferFlags = ImportFlags & Pick<ExportOptions, "table"> & {
  readonly member?: string | undefined;
};
type Request = TransferFlags & { readonly file: string; readonly getCluster: () => Cluster };

// V8 would otherwise let the garbage of a long transfer grow to 100 MB.
setFlagsFromString("--semi-space-growth-factor=1 --heap-growing-percent=50");

const progress = createProgress(systemClock, (line) => process.stderr.write(line));

/** The first signal lets the command clean up. The second one ends the process. */
function abortOnSignals(): AbortSignal {
  const controller = new AbortController();
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP"]) process.once(name, () => controller.abort());
  return controller.signal;
}

/** Returns the text for the standard output. @throws DumpError, KubectlError */
export async function runImport(kubectl: Kubectl, request: Request): Promise<string> {
  const options = parseImportFlags(request);
  const getActiveCluster = (): Cluster => {
    const cluster = request.getCluster();
    const refusal = describeStandbyRefusal(cluster);
    if (refusal !== undefined) throw new DumpError(`${refusal}\nNothing was imported.`);
    return cluster;
  };
  const cluster = getActiveCluster();
  const file = await openDumpFile(request.file);
  try {
    // A pipe can take hours to end.
    const members = connectThroughKubectl(kubectl, file.isPipe ? getActiveCluster() : cluster);
    const signal = abortOnSignals();
    const confirm = terminalConfirm(signal);
    return await importDump(members, { ...options, confirm, file, progress }, signal);
  } finally {
    await file.close();
  }
}

/** Returns the text for the standard output. @throws DumpError, KubectlError */
export async function runExport(kubectl: Kubectl, request: Request): Promise<string> {
  const cluster = request.getCluster();
  const open = request.member === undefined
    ? connectThroughKubectl(kubectl, cluster).openPrimary
    : connectToMember(kubectl, cluster, request.member);
  process.stderr.write(checkTrust("export", cluster, request));
  const report = await exportDump(open, { ...request, progress }, abortOnSignals());
  if (request.file !== "-") return report;
  process.stderr.write(report);
  return "";
}
