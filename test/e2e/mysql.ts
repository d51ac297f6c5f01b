// Runs SQL on the members over open connections, because a `kubectl exec` for each poll would cost
// more CPU than the servers use.

import { spawn } from "node:child_process";
import mysql, { type Connection } from "mysql2/promise";
import { connectWithFixedEncoding } from "../fixed-encoding.ts";
import { currentPrefix } from "./local-cluster.ts";
import { relayCommand, stdioOf } from "./relay.ts";

export type Server = {
  readonly verify?: { readonly ca: string; readonly host: string };
  readonly address: string;
  /** Default: root. */
  readonly user?: string;
  /** A secret. */
  readonly password: string;
  /** Keeps the client sending UTF-8 after SET NAMES. */
  readonly hasFixedEncoding?: boolean;
};

const CONNECT_MS = 5000;
const LIMIT_MS = 30_000;
const connections = new Map<string, Promise<Connection>>();

/** Rows as the mysql client prints them without a header: separated by tabs, each a line. */
export async function ask(server: Server, statement: string): Promise<string[]> {
  const key = `${currentPrefix()} ${server.address} ${server.password}`;
  const connection = connections.get(key) ?? connect(server, () => connections.delete(key));
  connections.set(key, connection);
  // While an answer is waited for, this timer keeps the process from ending; the connection itself does not.
  const late = Promise.withResolvers<never>();
  const limit = setTimeout(() => late.reject(new Error(`no answer in ${LIMIT_MS} ms`)), LIMIT_MS);
  try {
    const opened = await Promise.race([connection, late.promise]);
    const [rows] = await Promise.race([
      opened.query({ sql: statement, rowsAsArray: true }),
      late.promise,
    ]);
    return Array.isArray(rows) ? rows.map((row) => (row as unknown[]).map(textOf).join("\t")) : [];
  } catch (error) {
    connections.delete(key);
    connection.then((opened) => opened.destroy(), () => {});
    throw new Error(`${server.address}: ${statement.slice(0, 80)}: ${error}`, { cause: error });
  } finally {
    clearTimeout(limit);
  }
}

/** Runs a statement on a connection of its own, so the login is always tested. */
export async function askOnce(server: Server, statement: string): Promise<string[]> {
  const connection = await connect(server, () => {});
  try {
    const [rows] = await connection.query({ sql: statement, rowsAsArray: true, timeout: LIMIT_MS });
    return Array.isArray(rows) ? rows.map((row) => (row as unknown[]).map(textOf).join("\t")) : [];
  } finally {
    connection.destroy();
  }
}

export async function connect(
  { address, hasFixedEncoding, password, user = "root", verify }: Server,
  ended: () => void,
): Promise<Connection> {
  const [file = "", ...args] = await relayCommand(address, 3306);
  const child = spawn(file, args, { stdio: ["pipe", "pipe", "ignore"] });
  child.on("error", () => child.stdout.destroy());
  child.unref();
  for (const pipe of [child.stdin, child.stdout]) (pipe as unknown as { unref(): void }).unref();
  const open = hasFixedEncoding ? connectWithFixedEncoding : mysql.createConnection;
  const connection = await open({
    stream: stdioOf(child),
    user,
    password,
    ...verify
      ? { host: verify.host, ssl: { ca: verify.ca, verifyIdentity: true } }
      : { ssl: { rejectUnauthorized: false } },
    connectTimeout: CONNECT_MS,
    dateStrings: true,
    supportBigNumbers: true,
    bigNumberStrings: true,
  });
  connection.on("error", ended); // also keeps an end between two statements from ending the process
  return connection;
}

function textOf(value: unknown): string {
  if (value === null) return "NULL";
  return String(value).replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll("\t", "\\t");
}
