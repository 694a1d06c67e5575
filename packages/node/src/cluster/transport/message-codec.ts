/**
 * Writes and reads the bytes of one consensus message: a type code (u8), the term (safe), then the fields of its type. The sender and the
 * receiver are not in a message; its frame has them (frames.ts).
 *
 * | code | type                  | fields after the term                                                        |
 * |------|-----------------------|------------------------------------------------------------------------------|
 * | 1    | app (append)          | see `writeAppend`                                                            |
 * | 2    | appResp               | index (safe), is rejected (flag), and only if rejected the hint (id)         |
 * | 3    | hb (heartbeat)        | commit (safe), readPos (safe)                                                |
 * | 4    | hbResp                | readPos (safe)                                                               |
 * | 5, 6 | vote, preVote         | last (id), transfer (flag), commit (id)                                      |
 * | 7, 8 | voteResp, preVoteResp | granted (flag), commit (id)                                                  |
 * | 9    | snapOffer             | see `writeSnapMeta`                                                          |
 * | 10   | timeoutNow            | none                                                                         |
 * | 11   | readIndex             | key (safe)                                                                   |
 * | 12   | readIndexResp         | key (safe), index (safe)                                                     |
 * | 13   | removed               | none                                                                         |
 *
 * Numbers are little-endian. A `safe` is an integer from 0 to 2^53 - 1 in 8 bytes, a `flag` is one byte that is 0 or 1, and an `id` names a
 * log entry by its term (safe) and index (safe). `messageBytes`, `writeMessage` and `readBody` each spell out the layout, so they change together.
 *
 * Raft's types are released, so their short names stay: an envelope's `m` is the message, and a message's `t` is its type.
 * Only the layout is checked here. Raft's core checks whether the values make sense (malformed.ts).
 */
import type { EntryId, Entry, Envelope, Kind, Membership, Msg, NodeId, SnapMeta } from "@aether/raft/internal/types";
import type { ByteReader, ByteWriter } from "./byte-cursor.ts";

const codes = {
  app: 1,
  appResp: 2,
  hb: 3,
  hbResp: 4,
  vote: 5,
  preVote: 6,
  voteResp: 7,
  preVoteResp: 8,
  snapOffer: 9,
  timeoutNow: 10,
  readIndex: 11,
  readIndexResp: 12,
  removed: 13,
} as const satisfies Record<Msg["t"], number>;

const u8Bytes = 1;
const u16Bytes = 2;
const u32Bytes = 4;
const safeBytes = 8;
const flagBytes = 1;
const idBytes = 2 * safeBytes;
/** The type code and the term. */
const headBytes = u8Bytes + safeBytes;
/** The head, `prev`, the commit index, the number of entries, and the length of all their data. */
const appendHeadBytes = headBytes + idBytes + safeBytes + u32Bytes + u32Bytes;
/** An entry's kind, its term, and the length of its data. */
const entryHeadBytes = u8Bytes + safeBytes + u32Bytes;

/** An entry is normal (0), a change of the membership (1), or a no-op (2). */
const highestKind: Kind = 2;
/** The most ids in one list of a membership; four times what the core allows. */
const idsMax = 128;
/** The digest's length has one byte. */
const digestCharsMax = 255;

/** Bytes that {@link writeMessage} will write. This function checks no limit. */
export function messageBytes(message: Msg): number {
  switch (message.t) {
    case "app":
      return appendHeadBytes + message.entries.length * entryHeadBytes + sumDataBytes(message.entries);
    case "appResp":
      return headBytes + safeBytes + flagBytes + (message.reject === null ? 0 : idBytes);
    case "hb":
    case "readIndexResp":
      return headBytes + 2 * safeBytes;
    case "hbResp":
    case "readIndex":
      return headBytes + safeBytes;
    case "vote":
    case "preVote":
      return headBytes + idBytes + flagBytes + idBytes;
    case "voteResp":
    case "preVoteResp":
      return headBytes + flagBytes + idBytes;
    case "snapOffer":
      return headBytes + snapMetaBytes(message.meta);
    case "timeoutNow":
    case "removed":
      break;
  }
  return headBytes;
}

/**
 * The caller has sized the writer's buffer by {@link messageBytes}. Throws a RangeError, with part of the message written, on a number that
 * does not fit its field, on entries with a gap, and on a snapshot beyond the limits above. The core makes no such message.
 */
export function writeMessage(writer: ByteWriter, term: number, message: Msg): void {
  writer.u8(codes[message.t]);
  writer.safe(term);
  switch (message.t) {
    case "app":
      writeAppend(writer, message.prev, message.entries, message.commit);
      return;
    case "appResp":
      writer.safe(message.index);
      writeFlag(writer, message.reject !== null);
      if (message.reject !== null) writeId(writer, message.reject.hint);
      return;
    case "hb":
      writer.safe(message.commit);
      writer.safe(message.readPos);
      return;
    case "hbResp":
      writer.safe(message.readPos);
      return;
    case "vote":
    case "preVote":
      writeId(writer, message.last);
      writeFlag(writer, message.transfer);
      writeId(writer, message.commit);
      return;
    case "voteResp":
    case "preVoteResp":
      writeFlag(writer, message.granted);
      writeId(writer, message.commit);
      return;
    case "snapOffer":
      writeSnapMeta(writer, message.meta);
      return;
    case "readIndex":
      writer.safe(message.key);
      return;
    case "readIndexResp":
      writer.safe(message.key);
      writer.safe(message.index);
      return;
    case "timeoutNow":
    case "removed":
      return;
  }
}

/**
 * Reads one message, and leaves the reader behind it: further bytes are the caller's. Gives null when the bytes are no message, and never throws.
 *
 * A read past the end, a `safe` beyond its range and a `flag` above 1 each set `reader.failed` for good. So the functions below read on
 * without a check after each field, and this function asks at the end.
 */
export function readMessage(reader: ByteReader, from: NodeId, to: NodeId): Envelope | null {
  const code = reader.u8();
  const term = reader.safe();
  const message = readBody(reader, code);
  if (message === null || reader.failed) return null;
  return { from, to, term, m: message };
}

/** Each read moves the cursor, so the properties of every object here stand in the order of the bytes. */
function readBody(reader: ByteReader, code: number): Msg | null {
  switch (code) {
    case codes.app:
      return readAppend(reader);
    case codes.appResp:
      return { t: "appResp", index: reader.safe(), reject: reader.flag() ? { hint: readId(reader) } : null };
    case codes.hb:
      return { t: "hb", commit: reader.safe(), readPos: reader.safe() };
    case codes.hbResp:
      return { t: "hbResp", readPos: reader.safe() };
    case codes.vote:
      return { t: "vote", last: readId(reader), transfer: reader.flag(), commit: readId(reader) };
    case codes.preVote:
      return { t: "preVote", last: readId(reader), transfer: reader.flag(), commit: readId(reader) };
    case codes.voteResp:
      return { t: "voteResp", granted: reader.flag(), commit: readId(reader) };
    case codes.preVoteResp:
      return { t: "preVoteResp", granted: reader.flag(), commit: readId(reader) };
    case codes.snapOffer: {
      const meta = readSnapMeta(reader);
      return meta === null ? null : { t: "snapOffer", meta };
    }
    case codes.timeoutNow:
      return { t: "timeoutNow" };
    case codes.readIndex:
      return { t: "readIndex", key: reader.safe() };
    case codes.readIndexResp:
      return { t: "readIndexResp", key: reader.safe(), index: reader.safe() };
    case codes.removed:
      return { t: "removed" };
    default:
      // A message does not carry its length, so one of an unknown type cannot be skipped.
      return null;
  }
}

/**
 * Writes `prev` (id), the commit index (safe), the number of entries (u32) and the length of all their data (u32). Then come the heads of all
 * entries, and then all data in one piece, so that a receiver copies the data once, whatever the number of entries.
 */
function writeAppend(writer: ByteWriter, prev: EntryId, entries: readonly Entry[], commit: number): void {
  writeId(writer, prev);
  writer.safe(commit);
  writer.u32(entries.length);
  writer.u32(sumDataBytes(entries));
  // An entry's index is not sent: the receiver counts on from `prev`. So the entries must follow `prev` without a gap.
  let expectedIndex = prev.index;
  for (const entry of entries) {
    expectedIndex += 1;
    if (entry.index !== expectedIndex) throw new RangeError(`entry ${entry.index} stands where ${expectedIndex} belongs`);
    writer.u8(entry.kind);
    writer.safe(entry.term);
    writer.u32(entry.data.length);
  }
  for (const { data } of entries) writer.raw(data);
}

/**
 * Copies the data of all entries into one buffer of their own, of which each entry gets a view. So no entry aliases the socket's buffer,
 * or keeps that buffer alive.
 */
function readAppend(reader: ByteReader): Msg | null {
  const prev = readId(reader);
  const commit = reader.safe();
  const entryCount = reader.u32();
  const dataBytes = reader.u32();
  const headsBytes = entryCount * entryHeadBytes;
  // The sizes are the peer's claims. They are compared with the bytes that have arrived before anything is allocated for them.
  if (reader.failed || headsBytes + dataBytes > reader.left) return null;
  const lastIndex = prev.index + entryCount;
  if (lastIndex > Number.MAX_SAFE_INTEGER) return null;

  const copiedData = Buffer.allocUnsafe(dataBytes);
  const dataStart = reader.at + headsBytes;
  reader.bytes.copy(copiedData, 0, dataStart, dataStart + dataBytes);

  const entries: Entry[] = [];
  let dataOffset = 0;
  for (let ordinal = 1; ordinal <= entryCount; ordinal++) {
    const kind = reader.u8();
    const term = reader.safe();
    const length = reader.u32();
    if (reader.failed || kind > highestKind || dataOffset + length > dataBytes) return null;
    const data = new Uint8Array(copiedData.buffer, copiedData.byteOffset + dataOffset, length);
    entries.push({ index: prev.index + ordinal, term, kind: kind as Kind, data });
    dataOffset += length;
  }
  // The entries' lengths must add up to exactly the announced length.
  if (dataOffset !== dataBytes) return null;
  // The cursor stands behind the heads, and now skips the data that was copied above.
  reader.at += dataBytes;
  return { t: "app", prev, entries, commit };
}

function sumDataBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const { data } of entries) bytes += data.length;
  return bytes;
}

function snapMetaBytes({ membership, digest }: SnapMeta): number {
  const { voters, outgoing, learners, learnersNext } = membership;
  const idCount = voters.length + outgoing.length + learners.length + learnersNext.length;
  const membershipBytes = 4 * u16Bytes + idCount * u32Bytes + flagBytes;
  return idBytes + safeBytes + membershipBytes + u8Bytes + digest.length;
}

/**
 * Writes the last entry that the snapshot covers (id), the snapshot's size (safe), the four lists of its membership, `autoLeave` (flag), the
 * digest's length (u8), and the digest with one byte for each character. The snapshot's data travels apart from this message.
 */
function writeSnapMeta(writer: ByteWriter, { id, bytes, membership, digest }: SnapMeta): void {
  writeId(writer, id);
  writer.safe(bytes);
  writeNodeIds(writer, membership.voters);
  writeNodeIds(writer, membership.outgoing);
  writeNodeIds(writer, membership.learners);
  writeNodeIds(writer, membership.learnersNext);
  writeFlag(writer, membership.autoLeave);
  if (digest.length > digestCharsMax) throw new RangeError(`a digest of ${digest.length} characters`);
  writer.u8(digest.length);
  writer.raw(Buffer.from(digest, "latin1"));
}

function readSnapMeta(reader: ByteReader): SnapMeta | null {
  const id = readId(reader);
  const bytes = reader.safe();
  const membership = readMembership(reader);
  if (membership === null) return null;
  const digestLength = reader.u8();
  const digest = reader.view(digestLength).toString("latin1");
  return { id, membership, digest, bytes };
}

function readMembership(reader: ByteReader): Membership | null {
  const voters = readNodeIds(reader);
  if (voters === null) return null;
  const outgoing = readNodeIds(reader);
  if (outgoing === null) return null;
  const learners = readNodeIds(reader);
  if (learners === null) return null;
  const learnersNext = readNodeIds(reader);
  if (learnersNext === null) return null;
  return { voters, outgoing, learners, learnersNext, autoLeave: reader.flag() };
}

/** Writes the number of ids (u16), then each id (u32). */
function writeNodeIds(writer: ByteWriter, ids: readonly NodeId[]): void {
  if (ids.length > idsMax) throw new RangeError(`${ids.length} ids in a membership, at most ${idsMax}`);
  writer.u16(ids.length);
  for (const id of ids) writer.u32(id);
}

function readNodeIds(reader: ByteReader): NodeId[] | null {
  const count = reader.u16();
  if (reader.failed || count > idsMax) return null;
  const ids: NodeId[] = [];
  while (ids.length < count) ids.push(reader.u32());
  return ids;
}

function writeId(writer: ByteWriter, id: EntryId): void {
  writer.safe(id.term);
  writer.safe(id.index);
}

function readId(reader: ByteReader): EntryId {
  return { term: reader.safe(), index: reader.safe() };
}

function writeFlag(writer: ByteWriter, value: boolean): void {
  writer.u8(value ? 1 : 0);
}
