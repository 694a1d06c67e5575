/** Passes a migration's bytes from one stream to another, in batches and with back-pressure. `pipe` takes an agent several times the CPU. */
import { Socket } from "node:net";
import { finished, type Duplex, type Readable, type Writable } from "node:stream";

interface Pacing {
  /** So many bytes are read ahead. */
  readonly batchBytes?: number;
  /** Gets the size of each batch. Returns for how many milliseconds it is held back. */
  readonly onBatch?: (bytes: number) => number;
}

export const batchBytesMax = 256 * 1024;

/** Passes bytes both ways. An error on either side ends both. Both must allow half-open connections, or the last bytes are lost. */
export function joinSockets(one: Duplex, other: Duplex): void {
  const join = (from: Duplex, to: Duplex): void => {
    carry(from, to);
    finished(from, { writable: false }, (error) => error && to.destroy());
    to.on("error", () => undefined).once("close", () => from.readableEnded || from.destroy());
  };
  join(one, other);
  join(other, one);
}

/**
 * It ends `to` when `from` has ended, and discards what comes after `to` has closed. Errors are the caller's. Nobody else can read `from`
 * afterwards. TLS gives 16 KiB at a time, so all pieces of one turn of the event loop go out in one write.
 */
export function carry(from: Readable, to: Writable, { batchBytes = batchBytesMax, onBatch }: Pacing = {}): void {
  let filling = Buffer.allocUnsafeSlow(2 * batchBytes);
  let writing = Buffer.allocUnsafeSlow(2 * batchBytes);
  let filled = 0;
  let isBusy = false;
  const flush = (): void => {
    const batch = filling.subarray(0, filled);
    const emptied = writing;
    writing = filling;
    filling = emptied;
    isBusy = filled > 0;
    filled = 0;
    if (!isBusy) return void (from.readableEnded && to.end());
    // Other streams may keep a piece after they have called back.
    const write = (): void => void to.write(to instanceof Socket ? batch : Buffer.from(batch), (error) => error || flush());
    const waitMs = onBatch?.(batch.length) ?? 0;
    if (waitMs < 1) write();
    else setTimeout(write, waitMs);
    from.resume();
  };
  const wake = (): void => {
    if (!isBusy) setImmediate(flush);
    isBusy = true;
  };
  const take = (piece: Buffer, bytes = piece.length): void => {
    if (to.destroyed) return;
    // TLS goes on with what it has received, also when it is paused.
    if (filled + bytes > filling.length) filling = Buffer.concat([filling], 2 * (filled + bytes));
    filled += piece.copy(filling, filled, 0, bytes);
    if (filled >= batchBytes) from.pause();
    wake();
  };
  for (let piece; (piece = from.read() as Buffer | null) !== null;) take(piece);
  if (from instanceof Socket) reuseBuffer(from, Buffer.allocUnsafeSlow(batchBytes), take);
  from.on("data", take).once("end", wake).resume();
  to.once("close", () => from.resume());
  if (from.readableEnded) wake();
}

/**
 * Makes a socket read into one buffer, which saves two fifths of the CPU. That is Node's option `onread`, which only a socket that dials can be
 * given. So this sets what the option sets in lib/net.js. A Node that keeps it elsewhere goes on with `data` events.
 */
function reuseBuffer(socket: Socket, buffer: Buffer, take: (buffer: Buffer, bytes: number) => void): void {
  const own = Object.getOwnPropertySymbols(socket);
  const bufferKey = own.find(({ description }) => description === "kBuffer");
  const callbackKey = own.find(({ description }) => description === "kBufferCb");
  const handle = Reflect.get(socket, "_handle") as { useUserBuffer?(buffer: Buffer): void } | null;
  if (bufferKey === undefined || callbackKey === undefined || handle?.useUserBuffer === undefined) return;
  Object.assign(socket, { [bufferKey]: buffer, [callbackKey]: (bytes: number) => take(buffer, bytes) });
  handle.useUserBuffer(buffer);
}
