// `kubectl mysql verify`: requests a comparison of the data, follows it, and prints its result. The
// comparison runs in a Job, so it continues if this command is interrupted. With `--keep`, it
// names the member whose data is right instead, and prints the plan that follows.

import type { Cluster } from "../api/cluster/cluster.ts";
import {
  coversAll,
  type Difference,
  keptMemberOf,
  noticesOf,
  parseLoadPercent,
  SOURCE_SERVER,
  type Verification,
  verificationOf,
} from "../api/cluster/verification.ts";
import { describeDisabledFeature } from "../api/disabled-features.ts";
import {
  VERIFY_ANNOTATION,
  VERIFY_KEEP_ANNOTATION,
  VERIFY_LOAD_ANNOTATION,
} from "../api/labels.ts";
import { type Clock, formatMicroTime } from "../base/clock.ts";
import { formatTable } from "../base/table.ts";
import { paragraphs } from "./cli/wrap.ts";
import { KubectlError } from "./kubectl.ts";
import { describeVerification, renderRecoveryPlan } from "./status-text.ts";
import { type QueryAsRoot, revealKeys } from "./verify/keys.ts";

export type VerifyIo = {
  readonly read: () => Cluster;
  readonly annotate: (...annotations: string[]) => void;
  readonly progress: (line: string) => void;
  readonly query: QueryAsRoot;
  readonly clock: Clock;
};

type Outcome = { text: string; code: number; isResult?: true; data?: object };

const POLL_INTERVAL_MS = 2_000;
/** How long the operator may take to answer, and the API server may be unreachable. */
const TIMEOUT_MS = 120_000;
const CHECK_OPERATOR =
  "Check that it runs, and that it and the CRDs are of this plugin's release\n";
const WINDOW_NOTICE =
  "Keeping a member moves the start of the recovery window to the next Backup.\n" +
  "Earlier backups and binary logs stay, but may lack that member's rows.";
const EXIT_CODES = { Equal: 0, Different: 1, Undecided: 3, Running: 3 } as const;

/** `load` is a percentage. @throws KubectlError */
export async function verifyCluster(
  io: VerifyIo,
  load: string | undefined,
): Promise<Outcome> {
  const { annotate, clock, progress, read } = io;
  if (load !== undefined && parseLoadPercent(load) === undefined) {
    return { text: "--load must be a whole number from 1 to 100\n", code: 2 };
  }
  const { metadata, spec, status } = read();
  const disabled = describeDisabledFeature("verify", status?.disabledFeatures);
  if (disabled !== undefined) return { text: `${disabled}\n`, code: EXIT_CODES.Undecided };
  for (const { name, state, waiting } of status?.instances ?? []) {
    if (state !== "Online") progress(`${name} cannot be compared now: ${waiting ?? state}\n`);
  }
  const before = verificationOf(status);
  // If an automatic comparison covers less, the request waits for its end.
  const isRunning = before?.state === "Running" && coversAll(before);
  if (isRunning) {
    const note = load === undefined ? "" : "; --load is ignored";
    progress(`Following the comparison that started at ${before.startedAt}${note}\n`);
  } else {
    annotate(
      `${VERIFY_ANNOTATION}=${formatMicroTime(clock.now())}`,
      ...load === undefined ? [] : [`${VERIFY_LOAD_ANNOTATION}=${load}`],
    );
  }
  // The comparison that answers another user's later request serves as well.
  const result = await follow(io, ({ request }) => isRunning || request !== before?.request);
  if (result === undefined) {
    const text = `The operator has not started the comparison. ${CHECK_OPERATOR}`;
    return { text, code: EXIT_CODES.Undecided };
  }
  if (result.report) {
    result.report.differences = await revealKeys(result.report.differences, io.query);
  }
  return {
    text: renderResult(metadata.name, result, spec?.archive !== undefined),
    data: result,
    code: EXIT_CODES[result.state],
    isResult: true,
  };
}

/** Erases nothing, because the plan needs an approval of its own. @throws KubectlError */
export async function keepMember(io: VerifyIo, member: string): Promise<Outcome> {
  const { spec, status: before } = io.read();
  const disabled = describeDisabledFeature("verify", before?.disabledFeatures);
  if (disabled !== undefined) return { text: `${disabled}\n`, code: 1 };
  const { completedAt = "" } = verificationOf(before) ?? {};
  if (spec?.archive !== undefined) io.progress(`${WINDOW_NOTICE}\n`);
  io.annotate(`${VERIFY_KEEP_ANNOTATION}=${member}@${completedAt}`);
  const answered = await poll(
    io,
    (cluster) =>
      cluster.metadata.annotations?.[VERIFY_KEEP_ANNOTATION] === undefined ? cluster : undefined,
  );
  if (answered === undefined) {
    io.annotate(`${VERIFY_KEEP_ANNOTATION}-`);
    return { text: `The operator has not answered. ${CHECK_OPERATOR}`, code: 1 };
  }
  const { metadata: { name: cluster }, status } = answered;
  const { keepRefusal } = noticesOf(status);
  const result = verificationOf(status);
  if (keepRefusal !== undefined || result === undefined || keptMemberOf(result) !== member) {
    return { text: `${keepRefusal ?? "Another request has replaced this choice"}\n`, code: 1 };
  }
  const others = differingMembersOf(result);
  io.progress(`Waiting for the plan that clones ${others.join(", ")}\n`);
  const plan = await poll(
    io,
    ({ status }) =>
      status?.plans?.find(({ members }) =>
        members.map(({ name }) => name).join() === others.join() &&
        members.every(({ fate }) => fate === "Differs")
      ),
  );
  const text = paragraphs(
    `The data of ${member} is kept. Once you approve the plan, it replaces that of ${
      others.join(", ")
    }.`,
    renderRowCounts(result.report?.differences ?? []),
    renderCommands(
      "First save the data that will be replaced:",
      others.map((pod) => `export ${cluster} ${pod}.sql --member ${pod}`),
    ),
    plan === undefined
      ? renderCommands("No member offers the plan yet. See why:", [`status ${cluster}`])
      : renderRecoveryPlan(cluster, plan),
    `Afterwards take a Backup, because earlier ones may lack rows of ${member}.`,
  );
  return { text, code: 0, data: { kept: member, plan } };
}

async function poll<T>(
  { clock, read }: VerifyIo,
  find: (cluster: Cluster) => T | undefined,
): Promise<T | undefined> {
  const deadline = clock.monotonic() + TIMEOUT_MS;
  for (;;) {
    await clock.sleep(POLL_INTERVAL_MS, new AbortController().signal);
    const found = find(read());
    if (found !== undefined || clock.monotonic() > deadline) return found;
  }
}

async function follow(
  { clock, progress, read }: VerifyIo,
  isAnswer: (verification: Verification) => boolean,
): Promise<Verification | undefined> {
  let answeredAt = clock.monotonic();
  let shown = "";
  for (;;) {
    await clock.sleep(POLL_INTERVAL_MS, new AbortController().signal);
    const isLate = clock.monotonic() - answeredAt > TIMEOUT_MS;
    let current: Verification | undefined;
    let disabled: string | undefined;
    try {
      const { status } = read();
      current = verificationOf(status);
      disabled = describeDisabledFeature("verify", status?.disabledFeatures);
    } catch (error) {
      if (isLate || !(error instanceof KubectlError)) throw error;
    }
    if (disabled !== undefined) return { state: "Undecided", differing: [], message: disabled };
    if (current?.state === "Running") {
      answeredAt = clock.monotonic();
      const line = describeVerification(current);
      if (line !== shown) progress(`${line}\n`);
      shown = line;
    } else if (current !== undefined && isAnswer(current)) return current;
    else if (isLate) return undefined;
  }
}

function renderResult(cluster: string, result: Verification, hasArchive: boolean): string {
  const choices = renderChoices(cluster, result);
  const { job, message, report, state } = result;
  const { differences = [], omitted = 0, undecided = [] } = report ?? {};
  const rows = differences.map(({ detail, differFrom, object, server }) => [
    object,
    server,
    differFrom.join(","),
    detail,
  ]);
  return paragraphs(
    rows.length === 0 ? "" : formatTable([["OBJECT", "ON", "DIFFERS FROM", "DETAIL"], ...rows]),
    ...differences.map(renderExcerpts),
    renderRowCounts(differences),
    omitted === 0 ? "" : `${omitted} more differences: kubectl logs job/${job}`,
    undecided.map((why) => `Not compared: ${why}`).join("\n"),
    choices,
    hasArchive && choices !== "" ? WINDOW_NOTICE : "",
    `${state}: ${message}`,
  );
}

function renderExcerpts({ excerpts, object }: Difference): string {
  if (excerpts === undefined) return "";
  const rows = Object.entries(excerpts).flatMap(([server, lines]) =>
    lines.map((line) => ["", `only on ${server}:`, line])
  );
  return `Definition of ${object}:\n${
    formatTable(rows) ||
    "  SHOW CREATE hides the difference, as with emoji in labels or the order of triggers"
  }`;
}

function renderRowCounts(differences: readonly Difference[]): string {
  const servers = [...new Set(differences.flatMap(({ rowCounts = {} }) => Object.keys(rowCounts)))]
    .sort();
  const tables = Map.groupBy(differences.filter((one) => one.rowCounts), ({ object }) => object);
  const rows = [...tables].map(([object, found]) => {
    const counts = new Map(found.flatMap(({ rowCounts = {} }) => Object.entries(rowCounts)));
    return [object, ...servers.map((server) => String(counts.get(server) ?? "-"))];
  });
  return rows.length === 0 ? "" : formatTable([["ROWS IN", ...servers], ...rows]);
}

function renderChoices(cluster: string, result: Verification): string {
  const keep = (pod = ""): string => `verify ${cluster} --keep ${pod}`;
  if (result.tie !== undefined) {
    return renderCommands(
      `Read each side's rows with kubectl mysql connect ${cluster} --member POD. The side with ` +
        "more rows is not always right.\nThen name the member to keep. That erases nothing yet:",
      result.tie.sides.map(([first]) => keep(first)),
    );
  }
  return renderCommands(
    `kubectl mysql status ${cluster} shows the plan. If a differing member is right, keep it instead:`,
    differingMembersOf(result).map((pod) => keep(pod)),
  );
}

function differingMembersOf({ differing }: Verification): string[] {
  return differing.map(({ name }) => name).filter((name) => name !== SOURCE_SERVER);
}

function renderCommands(title: string, commands: readonly string[]): string {
  return commands.length === 0 ? "" : [title, ...commands].join("\n  kubectl mysql ");
}
