// A certificate authority that renews the Secret `tls`, as cert-manager does.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import { type Database, sql } from "./database.ts";
import { apply } from "./kubectl.ts";

export const DAY_MS = 86_400_000;
const AUTHORITY = `[ca]
default_ca = own
[own]
dir = .
database = index.txt
serial = serial
new_certs_dir = .
certificate = ca.crt
private_key = ca.key
default_md = sha256
policy = any
unique_subject = no
[any]
commonName = supplied
`;

/** Puts a new certificate into the Secret; resolves with its end as MySQL writes it. */
export type Issue = (name: string, end: number) => Promise<string>;

export function openAuthority(t: Test, database: Database): Issue {
  const folder = t.testdir({ "ca.cnf": AUTHORITY, "index.txt": "", serial: "01\n" });
  const openssl = (...args: string[]) =>
    execFileSync("openssl", args, { cwd: folder, stdio: "pipe" });
  const key = (name: string) => ["-newkey", "rsa:2048", "-nodes", "-keyout", `${name}.key`];
  openssl("req", "-x509", ...key("ca"), "-days", "9", "-subj", "/CN=authority", "-out", "ca.crt");
  return async (name, end) => {
    openssl("req", ...key(name), "-subj", `/CN=${name}`, "-out", `${name}.csr`);
    const until = new Date(end).toISOString().replace(/\..*|[-:T]/g, "").slice(2);
    openssl(
      "ca",
      "-batch",
      "-config",
      "ca.cnf",
      "-in",
      `${name}.csr`,
      "-out",
      `${name}.crt`,
      "-notext",
      "-enddate",
      `${until}Z`,
    );
    const read = (file: string) => readFileSync(join(folder, file), "utf8");
    const stringData = {
      "ca.crt": read("ca.crt"),
      "tls.crt": read(`${name}.crt`),
      "tls.key": read(`${name}.key`),
    };
    const metadata = { name: "tls", namespace: database.namespace };
    await apply({ apiVersion: "v1", kind: "Secret", metadata, stringData });
    return openssl("x509", "-noout", "-enddate", "-in", `${name}.crt`).toString().trim().split(
      "=",
    )[1] ?? "";
  };
}

/** The end of the certificate that a member serves. */
export async function servedBy(database: Database, pod: string, password?: string) {
  const [row] = await sql(database, pod, "SHOW STATUS LIKE 'Ssl_server_not_after'", password);
  return row?.split("\t")[1];
}
