/**
 * Finds the transactions of the binary log, by the headers of its events. `mariadb-binlog --stop-datetime` cannot end a replay: it stops
 * inside a transaction, and goes by the times at which statements began.
 */
import type { FileHandle } from "node:fs/promises";
import { constants, crc32, inflateSync } from "node:zlib";

/** What one file has from a position on. */
export interface Scan {
  /** Where the last transaction that was taken ends, and its GTID. Null if there is none. */
  readonly last: { readonly end: number; readonly gtid: string } | null;
  /**
   * `declined`: a transaction was not taken. `closed`: the server has gone on in the next file, or has stopped. `open`: the file ends without that,
   * perhaps inside an event. `damaged`: it has bytes that are no event, and the server may have acknowledged what was there.
   */
  readonly ending: "declined" | "closed" | "open" | "damaged";
}

export interface Transaction {
  readonly end: number;
  readonly gtid: string;
  /** It has committed in this second, or later unless `isEndDated`. */
  readonly second: number;
  readonly isEndDated: boolean;
  readonly statement: Statement | null;
}

/** One that stands alone in the log, as CREATE and ALTER do. Of a long one, `text` is the beginning. */
export interface Statement {
  /** The session's default. */
  readonly database: string;
  /** As the client has sent it. */
  readonly text: Buffer;
  /** The server's number for a collation of the character set that `text` has. */
  readonly collation: number;
}

/** Reads through one buffer, so a result holds until the next call. `bytes` is at most `windowBytes`. */
type Read = (at: number, bytes: number) => Promise<Buffer>;

const eventTypes = { query: 2, stop: 3, rotate: 4, commit: 16, prepare: 38, gtid: 162, gtidList: 163, compressedQuery: 165 };
const variableCodes = { flags: 0, sqlMode: 1, autoIncrement: 3, characterSets: 4, catalog: 6, defaultCollations: 131 };
/** Of the session's variables that the server writes before the character sets: the size of the value, by its first byte. */
const valueBytes = new Map<number, (first: number) => number>([
  [variableCodes.flags, () => 4],
  [variableCodes.sqlMode, () => 8],
  [variableCodes.catalog, (length) => 1 + length],
  [variableCodes.autoIncrement, () => 4],
  [variableCodes.defaultCollations, (count) => 1 + 4 * count],
]);
const utf8Collation = 45;
const headerBytes = 19;
/** Of log_event.h. `end` has the low 32 bits of the event's end in its file. From 11.4 on it is 0 within a transaction, but not in its commit. */
const headerField = { length: 9, end: 13 };
/** The header and the part of a GTID event that is read. */
const leadBytes = headerBytes + 13;
/** In a list: the domain, the server and the sequence number. */
const gtidBytes = 16;
const windowBytes = 2 ** 20;
/** The header and the fixed part of a query event. */
const queryLeadBytes = headerBytes + 13;
const statementBytesMax = 2 ** 14;
/** The CRC-32 of any bytes that end with their own. */
const checksumResidue = 0x21_44_df_1c;

/** Where the first event of a file begins. */
export const firstEventAt = 4;

/** It offers each whole and undamaged transaction to `take`, until that declines one. */
export async function scanFile(file: FileHandle, from: number, take: (transaction: Transaction) => boolean): Promise<Scan> {
  const datesCommits = await hasCommitTimes(file);
  const { size } = await file.stat();
  const read = openWindow(file);
  const isChecksummed = await hasChecksums(read);
  let last: Scan["last"] = null;
  let open: { readonly gtid: string; readonly isOneStatement: boolean } | null = null;
  /** When the event before has ended, if that was a statement. */
  let statementEndSecond: number | null = null;
  for (let at = from; at + headerBytes <= size;) {
    const event = Buffer.from(await read(at, leadBytes));
    const type = event.readUInt8(4);
    const end = at + event.readUInt32LE(headerField.length);
    const hasHeader = end >= at + headerBytes && [0, end % 2 ** 32].includes(event.readUInt32LE(headerField.end));
    // The checksum of the first event leaves out the mark of a file in use.
    const mustCheck = isChecksummed && at > firstEventAt;
    if (!hasHeader || end > size || (mustCheck && !(await hasRightChecksum(read, at, end)))) {
      const isCut = hasHeader && end > size && !(await hasEventFrom(read, at, size));
      return { last, ending: isCut ? "open" : "damaged" };
    }
    if (type === eventTypes.rotate || type === eventTypes.stop) return { last, ending: "closed" };
    if (type === eventTypes.gtid) {
      const gtid = [event.readUInt32LE(27), event.readUInt32LE(5), event.readBigUInt64LE(19)].join("-");
      open = { gtid, isOneStatement: (event.readUInt8(31) & 1) === 1 };
    }
    const isQuery = type === eventTypes.query || type === eventTypes.compressedQuery;
    const isCommit = type === eventTypes.commit || type === eventTypes.prepare;
    // A statement has the time of its start, and its duration. The sum is the server's own time, whatever the session's `timestamp` is.
    const second = (event.readUInt32LE(0) + (isQuery ? event.readUInt32LE(headerBytes + 4) : 0)) % 2 ** 32;
    if (open !== null && (isCommit || (isQuery && (open.isOneStatement || (await endsTransaction(file, end)))))) {
      const statement = isQuery && open.isOneStatement ? await readStatement(file, at, end) : null;
      const isEndDated = isQuery || datesCommits || statementEndSecond !== null;
      if (!take({ end, gtid: open.gtid, second: Math.max(second, statementEndSecond ?? 0), isEndDated, statement }))
        return { last, ending: "declined" };
      last = { end, gtid: open.gtid };
      open = null;
    }
    statementEndSecond = isQuery ? second : null;
    at = end;
  }
  return { last, ending: "open" };
}

/** The first event ends with the kind of the checksums, and with its own. */
async function hasChecksums(read: Read): Promise<boolean> {
  const length = (await read(firstEventAt, headerBytes)).readUInt32LE(headerField.length);
  return length >= headerBytes && (await read(firstEventAt + length - 5, 1)).readUInt8(0) !== 0;
}

async function hasRightChecksum(read: Read, from: number, end: number): Promise<boolean> {
  let checksum = 0;
  for (let at = from; at < end; at += windowBytes) checksum = crc32(await read(at, Math.min(end - at, windowBytes)), checksum);
  return checksum === checksumResidue;
}

/**
 * Whether an event that names its own end lies whole in the file, from that faulty one on. A damaged length looks like a cut, but the commit
 * that follows gives it away.
 */
async function hasEventFrom(read: Read, from: number, size: number): Promise<boolean> {
  for (let windowAt = from; windowAt + headerBytes <= size; windowAt += windowBytes - headerBytes) {
    const window = await read(windowAt, Math.min(size - windowAt, windowBytes));
    for (let offset = 0; offset + headerBytes <= window.length; offset++) {
      const at = windowAt + offset;
      const length = (window.readUInt32LE(offset + headerField.end) - at) >>> 0;
      if (length < headerBytes || at + length > size) continue;
      if (length === window.readUInt32LE(offset + headerField.length)) return true;
    }
  }
  return false;
}

function openWindow(file: FileHandle): Read {
  const window = Buffer.alloc(windowBytes);
  let windowAt = -windowBytes;
  return async (at, bytes) => {
    if (at < windowAt || at + bytes > windowAt + windowBytes) {
      await file.read(window, 0, windowBytes, at);
      windowAt = at;
    }
    return window.subarray(at - windowAt, at - windowAt + bytes);
  };
}

/** Before 11.6 a commit event has the time at which its statement began (MDEV-33856). A file's first event has the server's version. */
async function hasCommitTimes(file: FileHandle): Promise<boolean> {
  const { buffer } = await file.read(Buffer.alloc(8), 0, 8, firstEventAt + headerBytes + 2);
  const [major = 0, minor = 0] = buffer.toString("latin1").split(".").map(Number);
  return major > 11 || (major === 11 && minor >= 6);
}

/** After its fixed part a query event has the session's variables, the database, a zero, the text, and perhaps a checksum. */
async function readStatement(file: FileHandle, at: number, end: number): Promise<Statement> {
  const event = Buffer.alloc(Math.min(end - at, statementBytesMax));
  await file.read(event, 0, event.length, at);
  const databaseAt = queryLeadBytes + event.readUInt16LE(headerBytes + 11);
  const databaseEnd = databaseAt + event.readUInt8(headerBytes + 8);
  const hasChecksum = crc32(event.subarray(0, -4)) === event.readUInt32LE(event.length - 4);
  const stored = event.subarray(databaseEnd + 1, hasChecksum ? -4 : undefined);
  const text = event.readUInt8(4) === eventTypes.compressedQuery ? uncompress(stored) : stored;
  const collation = readClientCollation(event.subarray(queryLeadBytes, databaseAt));
  return { database: event.toString("utf8", databaseAt, databaseEnd), text: text.subarray(0, statementBytesMax), collation };
}

/** Each variable is a code and a value. */
function readClientCollation(variables: Buffer): number {
  for (let at = 0; at + 2 < variables.length;) {
    const code = variables.readUInt8(at);
    if (code === variableCodes.characterSets) return variables.readUInt16LE(at + 1);
    const bytes = valueBytes.get(code)?.(variables.readUInt8(at + 1));
    if (bytes === undefined) break;
    at += 1 + bytes;
  }
  return utf8Collation;
}

/** The first byte tells how many bytes the text's length takes, and zlib's stream follows those. */
function uncompress(stored: Buffer): Buffer {
  const streamAt = 1 + (stored.readUInt8(0) & 7);
  return inflateSync(stored.subarray(streamAt), { finishFlush: constants.Z_SYNC_FLUSH });
}

/** Writes to tables without transactions end with such a statement. A zero precedes its text, and a checksum of four bytes may follow. */
async function endsTransaction(file: FileHandle, end: number): Promise<boolean> {
  const { buffer } = await file.read(Buffer.alloc(13), 0, 13, end - 13);
  return /\0(?:COMMIT|ROLLBACK)(?:.{4})?$/s.test(buffer.toString("latin1"));
}

/** The second event of a file has the last GTID of each domain and server before that file. Null if it is missing or damaged. */
export async function readGtidList(file: FileHandle): Promise<readonly string[] | null> {
  const read = openWindow(file);
  const at = firstEventAt + (await read(firstEventAt, headerBytes)).readUInt32LE(headerField.length);
  const lead = await read(at, headerBytes + 4);
  // The upper four bits are flags.
  const listBytes = (lead.readUInt32LE(headerBytes) % 2 ** 28) * gtidBytes;
  if (lead.readUInt8(4) !== eventTypes.gtidList || listBytes > windowBytes) return null;
  const list = await read(at + lead.length, listBytes);
  return Array.from({ length: listBytes / gtidBytes }, (_, count) => {
    const entry = list.subarray(count * gtidBytes);
    return [entry.readUInt32LE(0), entry.readUInt32LE(4), entry.readBigUInt64LE(8)].join("-");
  });
}

/** Whether the server has begun the file at its start. Its first event then has a time of creation. */
export async function beginsRun(file: FileHandle): Promise<boolean> {
  const { buffer } = await file.read(Buffer.alloc(4), 0, 4, firstEventAt + headerBytes + 52);
  return buffer.readUInt32LE() !== 0;
}
