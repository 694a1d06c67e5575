/**
 * Reads and writes a drive through its QEMU's NBD server. That gives the content as a guest would see it, also of a qcow2 image that is open,
 * and with what QEMU has not flushed yet. The messages are those of doc/proto.md in github.com/NetworkBlockDevice/nbd.
 */
import { connect, type Socket } from "node:net";
import { makeEngineSocket } from "../runtime/vm/engine-user.ts";
import type { Drive, Monitor } from "../runtime/vm/monitor.ts";

/** In the run folder. */
export const nbdSocket = "migration-disk";

const options = { exportName: 1, structuredReply: 8, setMetaContext: 10 };
const optionReplies = { acknowledged: 1, metaContext: 4 };
const magic = { request: 0x25_60_95_13, chunk: 0x66_8e_33_ef, simpleReply: 0x67_44_66_98 };
const commands = { read: 0, write: 1, flush: 3, writeZeros: 6, blockStatus: 7 };
const dontFragmentFlag = 4;
const chunkTypes = { data: 1, blockStatus: 5, firstError: 2 ** 15 };
/** QEMU sends at most 2 ** 17 extents of 8 bytes. */
const extentBytesMax = 2 ** 20 + 4;

/** Each export has the id of its drive as its name. `nbd-server-stop` ends them all. */
export async function exportDrives(monitor: Monitor, runFolder: string, drives: readonly Drive[], writable: boolean) {
  await makeEngineSocket(runFolder, nbdSocket, (path) =>
    monitor.ask("nbd-server-start", { addr: { type: "unix", data: { path } } }),
  );
  for (const { id, node } of drives)
    await monitor.ask("block-export-add", { type: "nbd", id: `export-${id}`, "node-name": node, name: id, writable });
}

/** One request at a time. It has one buffer for all that arrives, so the agent's memory stays flat. */
export class NbdClient {
  readonly #socket: Socket;
  readonly #drive: string;
  #unread = Buffer.alloc(0);
  #sizeBytes = 0;
  #wake = (): void => undefined;

  /** The connection closes when `signal` aborts. `context` is the metadata that `listExtents` gives, such as "base:allocation". */
  static async open(path: string, drive: string, signal: AbortSignal, context?: string): Promise<NbdClient> {
    const reader = new NbdClient(path, drive, signal);
    await reader.#take(18);
    // The client's flags: fixed newstyle, and no padding.
    reader.#socket.write(Buffer.of(0, 0, 0, 3));
    // With structured replies QEMU sends no bytes for a hole.
    reader.#sendOption(options.structuredReply, "");
    await reader.#take(20);
    if (context !== undefined) await reader.#chooseContext(context);
    reader.#sendOption(options.exportName, drive);
    reader.#sizeBytes = (await reader.#take(10)).readUIntBE(2, 6);
    return reader;
  }

  private constructor(path: string, drive: string, signal: AbortSignal) {
    const buffer = Buffer.alloc(128 * 1024);
    const callback = (bytes: number): boolean => {
      this.#unread = buffer.subarray(0, bytes);
      this.#wake();
      // That pauses the socket until the buffer is free again.
      return false;
    };
    this.#drive = drive;
    this.#socket = connect({ path, signal, onread: { buffer, callback } });
    this.#socket.on("error", () => undefined).on("close", () => this.#wake());
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Beyond its end the drive reads as zeros. With `isWhole`, QEMU reads all bytes without asking first where the holes are. */
  async read(into: Buffer, offset: number, { isWhole = false } = {}): Promise<void> {
    const bytes = Math.min(into.length, this.#sizeBytes - offset);
    into.fill(0);
    if (bytes <= 0) return;
    this.#request(commands.read, offset, bytes, isWhole ? dontFragmentFlag : 0);
    await this.#takeReply(into, offset);
  }

  async write(content: Buffer, offset: number): Promise<void> {
    this.#request(commands.write, offset, content.length);
    this.#socket.write(content);
    await this.#takeReply();
  }

  async writeZeros(bytes: number, offset: number): Promise<void> {
    this.#request(commands.writeZeros, offset, bytes);
    await this.#takeReply();
  }

  async flush(): Promise<void> {
    this.#request(commands.flush, 0, 0);
    await this.#takeReply();
  }

  #request(command: number, offset: number, bytes: number, flags = 0): void {
    const request = Buffer.alloc(28);
    request.writeUInt32BE(magic.request);
    request.writeUInt16BE(flags, 4);
    request.writeUInt16BE(command, 6);
    request.writeUIntBE(offset, 18, 6);
    request.writeUInt32BE(bytes, 24);
    this.#socket.write(request);
  }

  /** A request without data in its answer may get a simple reply, whose second field is an error's number. */
  async #takeReply(into: Buffer = Buffer.alloc(0), offset = 0): Promise<void> {
    for (let isLast = false; !isLast;) {
      const common = await this.#take(16);
      if (common.readUInt32BE() === magic.simpleReply) {
        if (common.readUInt32BE(4) !== 0 || into.length > 0) throw this.#failure;
        return;
      }
      const head = Buffer.concat([common, await this.#take(4)]);
      const type = head.readUInt16BE(6);
      const bytes = head.readUInt32BE(16);
      if (head.readUInt32BE() !== magic.chunk || type >= chunkTypes.firstError || bytes > into.length + 8) throw this.#failure;
      isLast = (head.readUInt16BE(4) & 1) === 1;
      const start = await this.#take(type === chunkTypes.data ? 8 : bytes);
      if (type === chunkTypes.data) await this.#fill(into.subarray(start.readUIntBE(2, 6) - offset).subarray(0, bytes - 8));
    }
  }

  /** At least one extent from `offset` on. They may end before the range does, or after it. */
  async listExtents(offset: number, length: number): Promise<readonly { readonly bytes: number; readonly flags: number }[]> {
    this.#request(commands.blockStatus, offset, length);
    const extents: { bytes: number; flags: number }[] = [];
    for (let isLast = false; !isLast;) {
      const head = await this.#take(20);
      const type = head.readUInt16BE(6);
      const bytes = head.readUInt32BE(16);
      if (head.readUInt32BE() !== magic.chunk || type >= chunkTypes.firstError || bytes > extentBytesMax) throw this.#failure;
      isLast = (head.readUInt16BE(4) & 1) === 1;
      const body = await this.#take(bytes);
      for (let at = 4; type === chunkTypes.blockStatus && at + 8 <= bytes; at += 8)
        extents.push({ bytes: body.readUInt32BE(at), flags: body.readUInt32BE(at + 4) });
    }
    if (!extents.some(({ bytes }) => bytes > 0)) throw this.#failure;
    return extents;
  }

  get #failure(): Error {
    return new Error(
      `QEMU could not read or write the disk ${this.#drive}; check its storage and the room there, and in a migration the link`,
    );
  }

  /** The option has the export's name, the number of queries, and the query. Each name follows its length. */
  async #chooseContext(context: string): Promise<void> {
    const counted = (text: string): string => `\0\0\0${String.fromCharCode(text.length)}${text}`;
    this.#sendOption(options.setMetaContext, `${counted(this.#drive)}\0\0\0\x01${counted(context)}`);
    for (const expected of [optionReplies.metaContext, optionReplies.acknowledged]) {
      const head = await this.#take(20);
      if (head.readUInt32BE(12) !== expected || head.readUInt32BE(16) > 4_096) throw this.#failure;
      await this.#take(head.readUInt32BE(16));
    }
  }

  #sendOption(option: number, text: string): void {
    const message = Buffer.from(`IHAVEOPT${"\0".repeat(8)}${text}`, "latin1");
    message.writeUInt32BE(message.length - 16, message.writeUInt32BE(option, 8));
    this.#socket.write(message);
  }

  #take = (bytes: number): Promise<Buffer> => this.#fill(Buffer.alloc(bytes));

  async #fill(into: Buffer): Promise<Buffer> {
    for (let at = 0; at < into.length;) {
      if (this.#socket.destroyed) throw this.#failure;
      if (this.#unread.length === 0) await new Promise<void>((resolve) => [(this.#wake = resolve), this.#socket.resume()]);
      const bytes = this.#unread.copy(into, at);
      this.#unread = this.#unread.subarray(bytes);
      at = at + bytes;
    }
    return into;
  }
}
