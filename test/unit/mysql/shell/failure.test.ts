import t from "tap";
import { parseShellFailure, type ShellFailureKind } from "../../../../src/mysql/shell/failure.ts";
import { parseShellOutput } from "../../../../src/mysql/shell/output.ts";
import { transcript, transcriptsOf } from "./transcript.ts";

const TABLE: readonly [name: string, kind: ShellFailureKind | "ok", code?: number][] = [
  ["A10", "other", 51113],
  ["A20", "denied", 1045],
  ["A30", "unreachable", 2003],
  ["A32", "unreachable", 2005],
  ["A41", "other", 51113],
  ["A51", "ok"],
  ["A53", "denied", 1045],
  ["B01", "ok"],
  ["B02", "alreadyMember"],
  ["B06", "usage"],
  ["C01", "ok"],
  ["C03", "alreadyMember"],
  ["C04", "ok"],
  ["D03", "unreachable", 2003],
  ["D12", "other", 51314],
  ["D14", "alreadyMember"],
  ["D15", "ok"],
  ["D16", "ok"],
  ["D18", "unreachable", 2003],
  ["E01", "other"],
  ["E02", "other", 51167],
  ["E07", "other"],
  ["E09", "usage"],
  ["E10", "other", 51156],
  ["E14", "ok"], // with an error line in a run that succeeds
  ["E20", "ok"],
  ["F04", "unreachable", 2003],
  ["I01", "other", 51314],
  ["I04", "ok"],
  ["I05", "other", 51101],
  ["I14", "other"],
  ["I16", "diverged"],
  ["I18", "other"],
  ["W06", "other", 51153],
  ["W07", "other"],
  ["W08", "ok"],
  ["P03", "other", 51500],
  ["P04", "other", 51500],
  ["P05", "other", 51500],
  ["Q03", "other", 51166],
  ["Q10", "other", 51153],
  ["Q12", "denied", 1045],
  ["Q22", "denied", 1045],
  ["T04", "other"],
  ["U10", "other", 51500],
  ["V01", "other"],
  ["V03", "unreachable", 2003],
  ["V05", "other", 3190],
];

/** Every recorded failure of the agent's command lines and of day-two operations. */
const RECORDED: Readonly<Record<ShellFailureKind, string>> = {
  alreadyMember: "L02 L07",
  // The label belongs to another member, a table has no key, a replication channel, certificates.
  incompatible: "L08 O27 N11 N12 N14 N23 N19 N25 N28 O65 K13 K14 K20 K21",
  diverged: "N05",
  denied: "K04 Z06 Z11",
  usage: "K01 L28 L43 O60",
  unreachable: "K03 L10 L23 L24 O30 O33",
  // Transient (4094 during a switchover, a lock, no quorum), or without a telling error number: the
  // agent then checks the servers.
  other: "K02 K05 K06 L09 L13 L17 L18 L22 L31 L32 L52 M07 M08 M11 N01 N04 N08 N13 N20 " +
    "O29 O71 O82 Y02 Y03 Y04 Y05 Y06 Y09 Y10 Y11 Y12 Y16 " +
    "Y19 Y22 Y26 Y27 Y28 Y29 Y31 Y33 Y37",
};

t.test("parseShellFailure() classifies every recorded call of the agent", (t) => {
  const found: Record<string, string[]> = {};
  for (const run of transcriptsOf("KLMNOYZ")) {
    const target = /-instance (127\.0\.0\.1:\d+)/.exec(run.command)?.[1];
    const failure = parseShellFailure(run, target);
    if (failure !== undefined) (found[failure.kind] ??= []).push(run.name.slice(0, 3));
  }
  for (const [kind, names] of Object.entries(RECORDED)) {
    t.same(found[kind]?.sort(), names.split(" ").sort(), kind);
  }
  t.match(parseShellFailure(transcript("Y02")), { kind: "other", code: 4094 });
  t.equal(
    parseShellFailure(transcript("N11"))?.message,
    "Instance check failed (The following tables do not have a Primary Key or equivalent column: " +
      "shop.log, shop.log2)",
    "names the tables",
  );
  t.strictSame(parseShellFailure(transcript("N28"))?.unsupportedTables, {
    withOtherEngine: ["shop.export", "shop.old"],
    withoutKey: ["shop.export", "shop.log"],
  });
  t.strictSame(
    ["N14", "P04", "Q03", "Q22", "S03", "T04", "Y06"]
      .filter((name) => parseShellFailure(transcript(name))?.needsClone),
    ["Q03"],
    "of these failed rejoins, a clone cures only the one with purged logs",
  );
  const error = "RuntimeError: Group Replication failed to start: MySQL Error 3094 (HY000): …";
  const stdout = JSON.stringify({ error });
  t.ok(parseShellFailure({ ...transcript("T04"), stdout })?.needsClone, "a damaged relay log");
  const late = [
    { info: "[Error] [MY-013117] Replica SQL for channel 'a': Binlog has bad magic number" },
    { error: error.replace("3094", "3092") },
  ].map((line) => JSON.stringify(line));
  const diagnoses = [late.join("\n"), late.slice(1).join("\n")]
    .map((stdout) => parseShellFailure({ ...transcript("T04"), stdout })?.needsClone);
  t.strictSame(diagnoses, [true, undefined], "error 3092 counts only with the applier's error");
  t.match(
    parseShellFailure(transcript("N19"))?.message,
    /has asynchronous replication configured\. \(Found unexpected replication channel 'old' at /,
  );
  t.end();
});

t.test("a failed switchover keeps its cause", async (t) => {
  t.match(
    parseShellFailure(transcript("X06"))?.message,
    /^Instance cannot be set as primary \(Failed to set .* There is a replica channel running /,
  );
});

for (const [name, kind, code] of TABLE) {
  t.test(`parseShellFailure() classifies transcript ${name} as ${kind}`, (t) => {
    const failure = parseShellFailure(transcript(name));
    t.equal(failure?.kind ?? "ok", kind, failure?.message ?? "");
    t.equal(failure?.code, code);
    t.end();
  });
}

t.test("parseShellFailure() agrees with the exit code of every recorded run", (t) => {
  for (const run of transcriptsOf("ABCDEFGIPQRV")) {
    t.equal(parseShellFailure(run) === undefined, run.code === 0, run.name);
  }
  t.end();
});

t.test("parseShellFailure() classifies a run without JSON output", (t) => {
  const nothing = { code: null, signal: null, stdout: "", stderr: "", timedOut: false };
  t.match(parseShellFailure({ ...nothing, signal: "SIGKILL" }), {
    kind: "other",
    message: "ended with signal SIGKILL",
  });
  t.match(parseShellFailure({ ...nothing, code: 0, timedOut: true }), { kind: "other" });
  t.match(parseShellFailure({ ...nothing, error: new Error("spawn mysqlsh ENOENT") }), {
    kind: "usage",
    message: /ENOENT/,
  });
  t.match(parseShellFailure({ ...nothing, code: 1, stderr: "mysqlsh: unknown option --x\n" }), {
    kind: "usage",
    message: "ended with exit code 1: mysqlsh: unknown option --x",
  });
  t.end();
});

t.test("parseShellFailure() classifies TLS and GTID errors that no transcript covers", (t) => {
  const kindOf = (error: string) => {
    const stdout = `${JSON.stringify({ error })}\n`;
    return parseShellFailure({ code: 1, signal: null, stdout, stderr: "", timedOut: false })?.kind;
  };
  const tls = "MySQL Error 2026 (HY000): SSL connection error: error:";
  t.equal(kindOf(`${tls}00000000:lib(0)::reason(0)`), "unreachable", "the server died meanwhile");
  t.equal(kindOf(`${tls}0A000086:SSL routines::certificate verify failed`), "incompatible");
  t.equal(kindOf("RuntimeError: To reboot a Cluster with GTID conflits, both"), "diverged");
  t.end();
});

t.test("parseShellOutput() separates messages, the result and other lines", (t) => {
  const text = [
    '{"info":"a\\n"}',
    "",
    "garbage",
    '{"status":"ok"}',
    '{"info":"\\n"}',
    '{"error":"b\\n"}',
    "[1]",
  ];
  const output = parseShellOutput(text.join("\n"));
  t.same(output.messages, [{ kind: "info", text: "a\n" }, { kind: "error", text: "b\n" }]);
  t.same(output.result, { status: "ok" }, "a result that looks like a message");
  t.same(output.rest, ["garbage", "[1]"]);
  t.same(parseShellOutput('{"status":"working"}\n').result, undefined);
  t.match(parseShellOutput(transcript("A40").stdout).result, { status: "ok" });
  t.end();
});
