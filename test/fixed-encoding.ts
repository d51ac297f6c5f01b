// Connects a client that keeps sending UTF-8 after SET NAMES, as many clients do.

import { type Connection, type ConnectionOptions, createConnection } from "mysql2/promise";
import { pinEncoding } from "../src/mysql/pin-encoding.ts";

export async function connectWithFixedEncoding(options: ConnectionOptions): Promise<Connection> {
  const client = await createConnection({ ...options, flags: ["-SESSION_TRACK"] });
  pinEncoding((client as Connection & { connection: object }).connection);
  return client;
}
