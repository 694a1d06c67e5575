/**
 * Finds the end of the write-ahead log in its files, as a crash recovery does: record by record, until one is missing. pg_waldump would need
 * a container of its own, and reports the end and damage alike. The layout is that of xlog_internal.h, xlogrecord.h and xact.h, and the
 * checks are those of xlogreader.c. What is read here is the same from 13 to 19.
 */
import { readdir } from "node:fs/promises";
import { crc32c } from "@aether/system/internal/crc32c";
import { readBytes, withFile, withFolder } from "../folder-files.ts";
import * as wal from "./wal.ts";

export interface RecordsEnd {
  /** The end of the last whole record. */
  readonly lsn: number;
  readonly segmentBytes: number;
  /** What follows is neither a record nor the end of the log. */
  readonly isDamaged: boolean;
  /** The time of the last commit that was read, or 0. */
  readonly committedAt: number;
}

/** `absent`: the server has not written the record, or not all of it, so it has acknowledged nothing from there on. */
type Reading =
  | { readonly kind: "whole"; readonly record: Buffer; readonly start: number; readonly end: number }
  | { readonly kind: "absent"; readonly lastPage: number }
  | { readonly kind: "damaged" };

/** The least and the greatest position at which the record before may begin. */
interface Previous {
  readonly min: number;
  readonly max: number;
}

const pageField = { magic: 0, flags: 2, address: 8, remainingBytes: 16, segmentBytes: 32, pageBytes: 36 };
const pageFlag = { continuesRecord: 0x1, hasLongHeader: 0x2 };
const recordField = { previous: 8, kind: 16, manager: 17, checksum: 20, body: 24, walLevel: 46 };
/** Of the resource manager 0, the log's own. */
const recordKind = { switchSegment: 0x40, changeParameters: 0x60, abandonRecord: 0xd0 };
const commitRecord = { manager: 1, kindMask: 0x70, kinds: [0x00, 0x30] };
/** The sizes of the headers that may precede a commit's data, by their first byte: transaction, origin, and long and short data. */
const dataHeaderBytes: Readonly<Record<number, number>> = { 252: 5, 253: 3, 254: 5, 255: 2 };
const firstDataHeader = 254;
const epochMs = Date.UTC(2000, 0, 1);
const alignmentBytes = 8;
/** The smallest size of a segment, so that no reading spans two. */
const chunkBytes = 2 ** 20;
const damaged = { kind: "damaged" } as const;

/** `from` lies between two records. Null if the log after it is of no use to a replay. */
export async function findRecordsEnd(folder: string, timeline: number, from: number): Promise<RecordsEnd | null> {
  const pages = await Pages.open(folder, timeline, from);
  if (pages === null) return null;
  const { segmentBytes } = pages;
  let previous = await boundPrevious(pages, from);
  let committedAt = 0;
  for (let lsn = from; ;) {
    const reading = await readRecord(pages, lsn, previous);
    if (reading.kind !== "whole") {
      const isDamaged = reading.kind === "damaged" || (await pages.hasAnyAfter(reading.lastPage));
      return { lsn, segmentBytes, isDamaged, committedAt };
    }
    const { record, start, end } = reading;
    // No replay gets past `wal_level = minimal`, which is level 0.
    if (isOfKind(record, recordKind.changeParameters) && record[recordField.walLevel] === 0) return null;
    committedAt = readCommitTime(record) ?? committedAt;
    previous = { min: start, max: start };
    lsn = roundUp(end, isOfKind(record, recordKind.switchSegment) ? segmentBytes : alignmentBytes);
  }
}

/** A cursor does not name the record before it. That lies in the same segment, unless `lsn` is the place of the segment's first record. */
async function boundPrevious(pages: Pages, lsn: number): Promise<Previous> {
  const segment = wal.segmentStart(lsn, pages.segmentBytes);
  const firstPage = await pages.read(segment);
  const continuedBytes = Buffer.isBuffer(firstPage) ? firstPage.readUInt32LE(pageField.remainingBytes) : 0;
  const headersBytes = wal.segmentHeaderBytes + wal.pageHeaderBytes * Math.floor((lsn - segment) / pages.pageBytes);
  const isFirst = lsn <= roundUp(segment + headersBytes + continuedBytes, alignmentBytes);
  return { min: isFirst ? 0 : segment, max: lsn - 1 };
}

/** A record begins with its length, and goes on after the header of each further page. */
async function readRecord(pages: Pages, from: number, previous: Previous): Promise<Reading> {
  const parts: Buffer[] = [];
  let missingBytes = 0;
  let start = from;
  let lsn = from;
  do {
    const address = lsn - (lsn % pages.pageBytes);
    const page = await pages.read(address);
    if (page === "foreign") return damaged;
    if (page === "unwritten")
      return lsn === address && isCutOff(parts[0], previous) ? { kind: "absent", lastPage: address } : damaged;
    const flags = page.readUInt16LE(pageField.flags);
    const isBegun = parts.length > 0;
    if (lsn === address) {
      const continues = (flags & pageFlag.continuesRecord) !== 0;
      if (isBegun && !continues) return readAfterAbandoned(pages, address, previous);
      if (continues && page.readUInt32LE(pageField.remainingBytes) !== missingBytes) return damaged;
      lsn += (flags & pageFlag.hasLongHeader) === 0 ? wal.pageHeaderBytes : wal.segmentHeaderBytes;
    }
    const rest = page.subarray(lsn - address);
    if (!isBegun) {
      start = lsn;
      missingBytes = rest.readUInt32LE(0);
    }
    // The server fills a page with zeros before it writes the first record there.
    if (missingBytes === 0) return isZeros(rest) ? { kind: "absent", lastPage: address } : damaged;
    const part = rest.subarray(0, missingBytes);
    parts.push(part);
    missingBytes -= part.length;
    lsn += part.length;
  } while (missingBytes > 0);
  const record = Buffer.concat(parts);
  return hasRightChecksum(record) && follows(record, previous) ? { kind: "whole", record, start, end: lsn } : damaged;
}

/** A crash had cut a record off, and the next start has said so at the top of this page. The page's flag for that differs from 19 on. */
async function readAfterAbandoned(pages: Pages, address: number, previous: Previous): Promise<Reading> {
  const reading = await readRecord(pages, address, previous);
  return reading.kind === "whole" && isOfKind(reading.record, recordKind.abandonRecord) ? reading : damaged;
}

/** A torn page of a recycled file may keep a record from its earlier use, whose checksum is right. */
function follows(record: Buffer, { min, max }: Previous): boolean {
  const link = Number(record.readBigUInt64LE(recordField.previous));
  return min <= link && link <= max;
}

/** Whether a record that begins with `firstPart` does reach beyond its page. A damaged length would hide the later records of the page. */
function isCutOff(firstPart: Buffer | undefined, previous: Previous): boolean {
  if (firstPart === undefined || firstPart.length < recordField.body) return true;
  const record = Buffer.from(firstPart);
  for (let length = recordField.body; length <= record.length; length++) {
    record.writeUInt32LE(length);
    if (hasRightChecksum(record.subarray(0, length))) return false;
  }
  return follows(record, previous);
}

/** It covers the body first, and then the header up to itself. */
function hasRightChecksum(record: Buffer): boolean {
  if (record.length < recordField.body) return false;
  const ofBody = crc32c(record, recordField.body);
  return crc32c(record, 0, recordField.checksum, ofBody) === record.readUInt32LE(recordField.checksum);
}

/** Undefined for any other record. A commit's data begins with its time, in microseconds since 2000. */
function readCommitTime(record: Buffer): number | undefined {
  const kind = record.readUInt8(recordField.kind) & commitRecord.kindMask;
  if (record[recordField.manager] !== commitRecord.manager || !commitRecord.kinds.includes(kind)) return undefined;
  for (let at = recordField.body; ;) {
    const header = record.readUInt8(at);
    const bytes = dataHeaderBytes[header];
    if (bytes === undefined) return undefined;
    at += bytes;
    if (header >= firstDataHeader) return epochMs + Number(record.readBigInt64LE(at) / 1_000n);
  }
}

const isOfKind = (record: Buffer, kind: number): boolean =>
  record[recordField.manager] === 0 && (record.readUInt8(recordField.kind) & 0xf0) === kind;

const roundUp = (lsn: number, bytes: number): number => Math.ceil(lsn / bytes) * bytes;

const isZeros = (bytes: Buffer): boolean => bytes.equals(Buffer.alloc(bytes.length));

/** The pages of one timeline, by their positions. */
class Pages {
  readonly segmentBytes: number;
  readonly pageBytes: number;
  readonly #folder: string;
  readonly #timeline: number;
  readonly #magic: number;
  #chunk: { readonly from: number; readonly bytes: Buffer | undefined } | undefined;

  /** The sizes come from the segment that ends at `lsn` or holds it, because the control file may be what is damaged. */
  static async open(folder: string, timeline: number, lsn: number): Promise<Pages | null> {
    const names = await withFolder(folder, [wal.walFolder], (found) => readdir(found.at(".")));
    // A restore or a promotion has left this timeline, so its files say nothing about the present.
    if (names.some((name) => wal.historyPattern.test(name) && wal.timelineOf(name) > timeline)) return null;
    for (const segmentBytes of wal.segmentSizes) {
      const path = `${wal.walFolder}/${wal.segmentName(timeline, lsn - 1, segmentBytes)}`;
      const header = await readBytes(folder, path, 0, wal.segmentHeaderBytes);
      if (header?.length !== wal.segmentHeaderBytes || header.readUInt32LE(pageField.segmentBytes) !== segmentBytes) continue;
      const pageBytes = header.readUInt32LE(pageField.pageBytes);
      return pageBytes >= 1_024 && chunkBytes % pageBytes === 0 ? new Pages(folder, timeline, header) : null;
    }
    return null;
  }

  private constructor(folder: string, timeline: number, header: Buffer) {
    this.segmentBytes = header.readUInt32LE(pageField.segmentBytes);
    this.pageBytes = header.readUInt32LE(pageField.pageBytes);
    this.#folder = folder;
    this.#timeline = timeline;
    this.#magic = header.readUInt16LE(pageField.magic);
  }

  /** `unwritten`: it has no file yet, or zeros, or what its file held before it was recycled. `foreign`: no server has written that. */
  async read(address: number): Promise<Buffer | "unwritten" | "foreign"> {
    const from = address - (address % chunkBytes);
    if (this.#chunk?.from !== from) this.#chunk = { from, bytes: await this.#readChunk(from) };
    const page = this.#chunk.bytes?.subarray(address - from, address - from + this.pageBytes);
    if (page === undefined) return "unwritten";
    if (page.length < this.pageBytes) return "foreign";
    if (page.readUInt16LE(pageField.magic) !== this.#magic) return isZeros(page) ? "unwritten" : "foreign";
    return Number(page.readBigUInt64LE(pageField.address)) === address ? page : "unwritten";
  }

  /** Then the seeming end is a hole. It looks as far as the first page of the next segment. */
  async hasAnyAfter(address: number): Promise<boolean> {
    const last = roundUp(address + 1, this.segmentBytes);
    for (let next = address + this.pageBytes; next <= last; next += this.pageBytes)
      if (Buffer.isBuffer(await this.read(next))) return true;
    return false;
  }

  #readChunk(from: number): Promise<Buffer | undefined> {
    const path = `${wal.walFolder}/${wal.segmentName(this.#timeline, from, this.segmentBytes)}`;
    return withFile(this.#folder, path, async (file) => {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(chunkBytes), 0, chunkBytes, from % this.segmentBytes);
      // A power cut must not take from the server what the repository has, or the two would no longer join.
      await file.datasync();
      return buffer.subarray(0, bytesRead);
    });
  }
}
