import t from "tap";
import { PLUGIN_COMMANDS } from "../../../src/plugin/commands.ts";
import { type Kubectl, KubectlError } from "../../../src/plugin/kubectl.ts";
import { readRootPassword } from "../../../src/plugin/mysql-client.ts";

t.test("connect reads root's password as the agents do", async (t) => {
  for (const text of ["secret", "secret\n", "secret\r\n"]) {
    const cluster = {
      metadata: { name: "main" },
      spec: {},
      status: { instances: [{ name: "main-0", state: "Online" }] },
    };
    const secret = { data: { password: Buffer.from(text).toString("base64") } };
    let sent = "";
    const kubectl = {
      get: (kind: string) => kind === "secret" ? secret : cluster,
      run: (_args: string[], input: string) => (sent = input, "/run/login\n"),
      runInteractive: () => 0,
    } as unknown as Kubectl;
    const options = {
      replica: false,
      follow: false,
      schedule: undefined,
      database: undefined,
      definer: undefined,
    };
    t.equal((await PLUGIN_COMMANDS["connect"]?.run(kubectl, ["main"], options))?.code, 0);
    t.match(sent, /^password="secret"$/m);
  }
});

t.test("connect verifies a Service's server if the agents do", async (t) => {
  const status = { instances: [{ name: "main-0", state: "Online" }] };
  const rows: [ca: string, member: string | undefined, RegExp][] = [
    ["PEM", undefined, /^ssl-mode=VERIFY_CA\nssl-ca="\/run\/mysql-operator\/members-ca.crt"$/m],
    ["", undefined, /^ssl-mode=REQUIRED$/m],
    ["PEM", "main-0", /^ssl-mode=REQUIRED$/m],
  ];
  for (const [ca, member, expected] of rows) {
    let sent = "";
    const kubectl = {
      get: (kind: string) =>
        kind === "secret" ? { data: {} } : { metadata: { name: "main" }, status },
      run: (_args: string[], input?: string) => input ? (sent = input, "/run/login\n") : ca,
      runInteractive: () => 0,
    } as unknown as Kubectl;
    await PLUGIN_COMMANDS["connect"]?.run(kubectl, ["main"], { member });
    t.match(sent, expected);
  }
});

t.test("connect --member reaches a member while none is ONLINE", (t) => {
  const status = { instances: [{ name: "main-1", state: "Error" }] };
  let command = "";
  const kubectl = {
    get: (kind: string) =>
      kind === "secret" ? { data: {} } : { metadata: { name: "main" }, status },
    run: () => "/run/login\n",
    runInteractive: (args: string[]) => (command = args.join(" "), 0),
  } as unknown as Kubectl;
  const connect = (member: string, replica = false) =>
    PLUGIN_COMMANDS["connect"]?.run(kubectl, ["main"], { member, replica });
  t.match(connect("main-1"), { code: 0 });
  t.match(command, /^exec --stdin main-1 .* --host=main-1 /);
  t.throws(() => connect("other-1"), /no member "other-1"; its members are: main-1/);
  t.throws(() => connect("main-1", true), /either --replica or --member/);
  t.end();
});

t.test("connect enables \\G for the client of MySQL 9, and passes an older one no unknown option", async (t) => {
  const instances = [
    { name: "main-0", state: "Online", version: "8.4.2" },
    { name: "main-1", state: "Online", version: "9.7.4" },
  ];
  let command: string[] = [];
  const kubectl = {
    get: (kind: string) =>
      kind === "secret" ? { data: {} } : { metadata: { name: "main" }, status: { instances } },
    run: () => "/run/login\n",
    runInteractive: (args: string[]) => (command = args, 0),
  } as unknown as Kubectl;
  for (const member of [undefined, "main-1"]) {
    await PLUGIN_COMMANDS["connect"]?.run(kubectl, ["main"], { member, execute: ["DO 1\\G"] });
    t.equal(command.includes("--commands"), member === "main-1");
  }
});

t.test("connect passes arguments to the client, and statements as its input", async (t) => {
  const status = { instances: [{ name: "main-0", state: "Online", role: "primary" }] };
  let call: unknown[] = [];
  const kubectl = {
    get: (kind: string) =>
      kind === "secret" ? { data: {} } : { metadata: { name: "main" }, status },
    run: () => "/run/login\n",
    runInteractive: (args: string[], input: string) => (call = [...args.slice(-2), input], 7),
  } as unknown as Kubectl;
  const connect = (flags: object) =>
    PLUGIN_COMMANDS["connect"]?.run(kubectl, ["main", "shop", "-t"], flags);
  t.match(connect({ execute: ["DO 1"] }), { code: 7 });
  t.strictSame(call, ["shop", "-t", "DO 1\n"]);
  t.throws(() => connect({ replica: true }), /no secondary of main is ONLINE/);
});

t.test("root's password comes from the Secret that the primary still mounts", async (t) => {
  const cluster = {
    metadata: { name: "main" },
    spec: { rootPasswordSecret: { name: "new" } },
    status: { primary: "main-1" },
  };
  const pod = { spec: { volumes: [{ name: "root-password", secret: { secretName: "old" } }] } };
  const read = (mayReadPods: boolean): string => {
    const get = (kind: string, name: string): object => {
      if (kind === "secret") return { data: { password: btoa(`of ${name}`) } };
      if (!mayReadPods || name !== "main-1") throw new KubectlError("forbidden");
      return pod;
    };
    return readRootPassword({ get } as unknown as Kubectl, cluster as never);
  };
  t.strictSame([read(true), read(false)], ["of old", "of new"]);
});
