/** A tar archive (POSIX ustar), the same bytes for the same files: no times or owners of this computer are in it. */
import { createReadStream } from "node:fs";
import { stat } from "node:fs/promises";

export interface ArchiveFile {
  /** In the archive, with `/`. At most 99 characters, or a folder of at most 154 and a name of at most 99. */
  readonly name: string;
  /** On this computer; or the file's bytes themselves. */
  readonly from: string | Buffer;
  readonly executable: boolean;
}

const block = 512;
/** 2020-01-01: tar warns of times before it was invented. */
const mtimeS = 1_577_836_800;

const readFresh = (path: string): AsyncIterable<Uint8Array> => createReadStream(path, { highWaterMark: 1 << 20 });

/** `read` may use one buffer for all parts of a file, if the caller is done with each chunk before it asks for the next. */
export async function* tarStream(files: readonly ArchiveFile[], read = readFresh): AsyncGenerator<Uint8Array> {
  for (const { name, from, executable } of files) {
    const size = typeof from === "string" ? (await stat(from)).size : from.length;
    yield header(name, size, executable ? 0o755 : 0o644);
    let sent = 0;
    for await (const chunk of typeof from === "string" ? read(from) : [from]) {
      sent += chunk.length;
      yield chunk;
    }
    if (sent !== size) throw new Error(`${name} changed while it was packed`);
    yield Buffer.alloc((block - (size % block)) % block);
  }
  yield Buffer.alloc(2 * block);
}

/** IEEE 1003.1-1990, "ustar interchange format". */
function header(path: string, size: number, mode: number): Buffer {
  const [prefix, name] = split(path);
  const bytes = Buffer.alloc(block);
  const octal = (value: number, at: number, width: number): unknown =>
    bytes.write(value.toString(8).padStart(width - 1, "0"), at, "latin1");
  bytes.write(name, 0);
  octal(mode, 100, 8);
  octal(0, 108, 8);
  octal(0, 116, 8);
  octal(size, 124, 12);
  octal(mtimeS, 136, 12);
  bytes.write(" ".repeat(8), 148);
  bytes.write("0", 156);
  bytes.write("ustar\u000000", 257, "latin1");
  bytes.write("root", 265);
  bytes.write("root", 297);
  bytes.write(prefix, 345);
  const sum = bytes.reduce((all, byte) => all + byte, 0);
  bytes.write(`${sum.toString(8).padStart(6, "0")}\0 `, 148, "latin1");
  return bytes;
}

function split(path: string): readonly [string, string] {
  if (Buffer.byteLength(path) < 100) return ["", path];
  for (let at = path.indexOf("/"); at >= 0; at = path.indexOf("/", at + 1)) {
    const prefix = path.slice(0, at);
    const name = path.slice(at + 1);
    if (Buffer.byteLength(name) < 100 && Buffer.byteLength(prefix) < 155) return [prefix, name];
  }
  throw new RangeError(`${path} is too long a name for a tar archive`);
}
