// Which ports must be corrected before a server-side apply can succeed.

import t from "tap";
import { planPortCorrections } from "../../../../src/controllers/write/edited-ports.ts";

const MYSQL = { name: "mysql", port: 3306, protocol: "TCP" };
const ADMIN = { name: "admin", port: 33062, protocol: "TCP" };
const MOVED = { ...MYSQL, port: 3307 };

const rows: [string, object[], string[]][] = [
  ["the desired port", [MYSQL], []],
  ["a foreign port stays", [ADMIN, MYSQL], []],
  ["the apply adds a missing port", [ADMIN], []],
  ["the apply corrects a name", [{ ...MYSQL, name: "tcp-mysql" }], []],
  ["an edited number", [ADMIN, MOVED], ["add /spec/ports/1/port 3306"]],
  ["an edited protocol", [{ ...MYSQL, protocol: "UDP" }], ["add /spec/ports/0/protocol TCP"]],
  ["a port without a name", [{ port: 3307, protocol: "TCP" }], ["add /spec/ports/0/port 3306"]],
  ["another port has the number", [MOVED, { ...ADMIN, port: 3306 }], ["remove /spec/ports/0"]],
];

const plan = (desired: object, live: object): string[] =>
  planPortCorrections(desired, live).map((operation) => Object.values(operation).join(" "));

t.test("a Service's ports", async (t) => {
  for (const [name, ports, expected] of rows) {
    t.strictSame(plan({ spec: { ports: [MYSQL] } }, { spec: { ports } }), expected, name);
  }
  const swapped = [{ ...MYSQL, port: ADMIN.port }, { ...ADMIN, port: MYSQL.port }];
  t.strictSame(
    plan({ spec: { ports: [MYSQL, ADMIN] } }, { spec: { ports: swapped } }),
    ["remove /spec/ports/1", "remove /spec/ports/0"],
  );
});

t.test("only the ports of the operator's containers are corrected", async (t) => {
  const container = (name: string, containerPort: number) => ({
    name,
    ports: [{ name: "mysql", containerPort, protocol: "TCP" }, { containerPort: 80 }],
  });
  const live = { containers: [container("injected", 3308), container("mysql", 3307)] };
  t.strictSame(
    plan({ containers: [container("mysql", 3306)] }, live),
    ["add /containers/1/ports/0/containerPort 3306"],
  );
});
