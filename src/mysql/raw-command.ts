// Adapts a command of MySQL's protocol to the interface through which mysql2 runs its own commands.
// mysql2 does not document that interface, so run contract/undo-busy after an update.

type Packet<E> = {
  isError(): boolean;
  isEOF(): boolean;
  asError(encoding: string): E;
  readBuffer(): Buffer;
};
type Driver = { sequenceId: number; writePacket(packet: object): void };

const PACKET_HEADER_BYTES = 4;

/** The server must answer `request` with packets up to an EOF packet. `request` is under 16 MiB. */
export function buildRawCommand<E>(
  request: Buffer,
  onPacket: (payload: Buffer) => void,
  onResult: (error: E | null) => void,
): object {
  const send = (driver: Driver): void => {
    const buffer = Buffer.concat([Buffer.alloc(PACKET_HEADER_BYTES), request]);
    buffer.writeUInt32LE(request.length);
    driver.sequenceId = 0;
    driver.writePacket({ buffer, length: () => buffer.length, writeHeader: () => {} });
  };
  /** Returns true once the command has ended. */
  const execute = (packet: Packet<E> | undefined, driver: Driver): boolean => {
    const isLast = packet !== undefined && (packet.isError() || packet.isEOF());
    if (packet === undefined) send(driver);
    else if (isLast) onResult(packet.isError() ? packet.asError("latin1") : null);
    else onPacket(packet.readBuffer());
    return isLast;
  };
  return { execute, onResult };
}
