import t from "tap";
import { START_UP_OPTIONS } from "../../../../fixtures/mysqlsh/shell/start-up-options.ts";
import { buildShellCommand, type ShellCall } from "../../../../src/mysql/shell/request.ts";

const PLACES = {
  file: "mysqlsh",
  optionFile: "/run/mysql-operator/client.cnf",
  workDirectory: "/run/mysql-operator/shell",
  path: "/usr/bin",
};
const SESSION = { host: "main-0.main.db.svc.cluster.local", port: 3306 };
const TARGET = { host: "main-1.main.db.svc.cluster.local", port: 3306 };

const TABLE: readonly [ShellCall, readonly string[]][] = [
  [
    {
      type: "create-cluster",
      name: "main",
      options: {
        multiPrimary: false,
        expelTimeoutSeconds: 0,
        autoRejoinTries: 3,
        consistency: "EVENTUAL",
      },
    },
    [
      "dba",
      "create-cluster",
      "main",
      "--communicationStack=MYSQL",
      "--gtidSetIsComplete=true",
      "--manualStartOnBoot=true",
      "--exitStateAction=OFFLINE_MODE",
      "--expelTimeout=0",
      "--autoRejoinTries=3",
      "--consistency:str=EVENTUAL",
    ],
  ],
  [
    {
      type: "create-cluster",
      name: "main",
      options: { multiPrimary: true, expelTimeoutSeconds: 5, autoRejoinTries: 0 },
    },
    [
      "dba",
      "create-cluster",
      "main",
      "--communicationStack=MYSQL",
      "--gtidSetIsComplete=true",
      "--manualStartOnBoot=true",
      "--exitStateAction=OFFLINE_MODE",
      "--expelTimeout=5",
      "--autoRejoinTries=0",
      "--multiPrimary=true",
      "--force=true",
    ],
  ],
  [
    { type: "add-instance", target: TARGET, label: "main-1", autoRejoinTries: 0 },
    [
      "cluster",
      "add-instance",
      "main-1.main.db.svc.cluster.local:3306",
      "--recoveryMethod=incremental",
      "--recoveryProgress=0",
      "--label:str=main-1",
      "--exitStateAction=OFFLINE_MODE",
      "--autoRejoinTries=0",
    ],
  ],
  [
    { type: "rejoin-instance", target: TARGET },
    ["cluster", "rejoin-instance", `${TARGET.host}:3306`, "--recoveryProgress=0"],
  ],
  [
    { type: "remove-instance", target: TARGET, force: true },
    ["cluster", "remove-instance", `${TARGET.host}:3306`, "--force=true"],
  ],
  [
    { type: "set-primary-instance", target: TARGET, runningTransactionsTimeoutSeconds: 10 },
    [
      "cluster",
      "set-primary-instance",
      `${TARGET.host}:3306`,
      "--runningTransactionsTimeout=10",
    ],
  ],
  [
    { type: "set-label", target: TARGET, label: "main-1" },
    ["cluster", "set-instance-option", `${TARGET.host}:3306`, "label", "main-1"],
  ],
  [
    { type: "reboot-cluster", name: "main", seed: TARGET, force: false },
    [
      "dba",
      "reboot-cluster-from-complete-outage",
      "main",
      `--primary=${TARGET.host}:3306`,
      "--force=false",
    ],
  ],
  [{ type: "status" }, ["cluster", "status"]],
];

for (const [call, expected] of TABLE) {
  t.test(`buildShellCommand() of ${JSON.stringify(call)}`, (t) => {
    const request = buildShellCommand(call, SESSION, PLACES);
    const at = request.args.indexOf("--");
    t.same(request.args.slice(at + 1), expected);
    t.equal(request.args[0], "--defaults-file=/run/mysql-operator/client.cnf", "must be first");
    t.same(unknownOptions(request.args.slice(1, at)), [], "MySQL Shell knows every option");
    t.ok(request.args.includes("--no-wizard"), "no interactive prompts");
    t.ok(request.args.includes("--json=raw"));
    t.notOk(request.args.some((arg) => /password/i.test(arg)), "no password on the command line");
    t.notOk("MYSQL_PWD" in request.env);
    t.equal(request.stdin, undefined, "nothing to read a prompt's answer from");
    t.end();
  });
}

t.test("the Shell hardly waits for DNS if the hosts file has IPv6 addresses", async (t) => {
  const optionsFor = (hostsAddress?: string) =>
    buildShellCommand(TABLE[0]![0], SESSION, { ...PLACES, hostsAddress }).env["RES_OPTIONS"];
  t.strictSame(["fd00::5", "10.0.0.5", undefined].map(optionsFor), [
    "timeout:1 attempts:1",
    undefined,
    undefined,
  ]);
});

/**
 * The options that MySQL Shell 9.6 would reject as unknown, or for a missing or unexpected value.
 */
function unknownOptions(args: readonly string[]): string[] {
  return args.filter((arg) => {
    const [, name = "", value] = /^--([a-z-]+)(=.+)?$/.exec(arg) ?? [];
    const needs = START_UP_OPTIONS.get(name)?.value;
    return needs === undefined || (value === undefined ? needs === "required" : needs === "none");
  });
}

t.test("buildShellCommand() refuses or escapes arguments that MySQL Shell could misread", (t) => {
  const call: ShellCall = { type: "status" };
  for (const host of ["-host", "a b", "h;x", "user@host", "", "h:1", "{"]) {
    t.throws(() => buildShellCommand(call, { host, port: 3306 }, PLACES), /Cannot pass host/, host);
  }
  const options = { multiPrimary: false, expelTimeoutSeconds: 0, autoRejoinTries: 3 };
  for (const name of ["-c", "9c", "a,b", ""]) {
    const create: ShellCall = { type: "create-cluster", name, options };
    t.throws(() => buildShellCommand(create, SESSION, PLACES), /Cannot create cluster/, name);
  }
  for (const label of ["123", "true", "null", "-1", "main", "a=b-1", "{}"]) {
    const rename: ShellCall = { type: "set-label", target: TARGET, label };
    t.throws(
      () => buildShellCommand(rename, SESSION, PLACES),
      /Cannot give a member the AdminAPI label/,
      label,
    );
  }
  const label = `a"b,c=d\\e'f`;
  const add: ShellCall = { type: "add-instance", target: TARGET, label };
  t.equal(
    buildShellCommand(add, SESSION, PLACES).args.at(-2),
    `--label:str=a\\"b\\,c\\=d\\\\e\\'f`,
  );
  t.end();
});
