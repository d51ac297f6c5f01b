// Binary logs as a server writes them, without checksums.

export const UUID = "0a1b2c3d-0000-1111-2222-333344445555";

export type Written = {
  number: number;
  time: number;
  tag?: string;
  sql?: string;
  rows?: number;
  origin?: number;
};

/** MySQL's variable-length integer. */
function varlen(value: number | bigint): Buffer {
  let more = 0;
  while (more < 8 && BigInt(value) >= 1n << BigInt(7 * (more + 1))) more++;
  const coded = BigInt(value) << BigInt(Math.min(more + 1, 8)) | (1n << BigInt(more)) - 1n;
  return Buffer.from(
    Array.from({ length: more + 1 }, (_, at) => Number(coded >> BigInt(8 * at) & 255n)),
  );
}

function gtidBody({ number, tag, time }: Written, bytes: number): Buffer {
  const uuid = Buffer.from(UUID.replaceAll("-", ""), "hex");
  if (tag === undefined) {
    const body = Buffer.alloc(62);
    uuid.copy(body, 1);
    body.writeBigInt64LE(BigInt(number), 17);
    body.writeBigUInt64LE(BigInt(time) * 1000n, 42);
    body.writeUInt8(253, 49);
    body.writeUIntLE(bytes, 50, 3);
    return body;
  }
  const fields = Buffer.concat([
    ...[1, 0, 0, 0, 1, 1, ...uuid, 2, BigInt(number) * 2n, 3, tag.length].map(varlen),
    Buffer.from(tag),
    ...[4, 0, 5, 2, 6, time * 1000, 8, bytes].map(varlen),
  ]);
  return Buffer.concat([fields], 120);
}

/** Returns the log and the offset at which each transaction ends. */
export function buildLog(transactions: readonly Written[]): { bytes: Buffer; ends: number[] } {
  const parts = [Buffer.from([254, 98, 105, 110])];
  let size = 4;
  const add = (type: number, body: Buffer, origin = 0) => {
    const header = Buffer.alloc(19);
    size += 19 + body.length;
    header.writeUInt8(type, 4);
    header.writeUInt32LE(origin, 5);
    header.writeUInt32LE(19 + body.length, 9);
    header.writeUInt32LE(size, 13);
    parts.push(header, Buffer.from(body));
  };
  add(15, Buffer.alloc(80));
  const ends = transactions.map((one) => {
    const statement = Buffer.concat([Buffer.alloc(14), Buffer.from(one.sql ?? "BEGIN")]);
    const rows = Buffer.alloc(one.rows ?? 0);
    const bytes = 3 * 19 + gtidBody(one, 0).length + statement.length + rows.length;
    add(one.tag === undefined ? 33 : 42, gtidBody(one, bytes), one.origin);
    add(2, statement);
    add(30, rows);
    return size;
  });
  return { bytes: Buffer.concat(parts), ends };
}
