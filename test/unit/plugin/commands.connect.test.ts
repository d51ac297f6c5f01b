import t from "tap";
import { PLUGIN_COMMANDS } from "../../../src/plugin/commands.ts";
import type { Kubectl } from "../../../src/plugin/kubectl.ts";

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
