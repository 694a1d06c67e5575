/** Reads and writes DNS messages: RFC 1035, with AAAA (RFC 3596), SRV (RFC 2782) and EDNS (RFC 6891). */
export const types = { A: 1, SOA: 6, TXT: 16, AAAA: 28, SRV: 33, OPT: 41, TSIG: 250, IXFR: 251, AXFR: 252, ANY: 255 } as const;
export const classes = { IN: 1, NONE: 254, ANY: 255 } as const;
export const rcodes = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  YXDOMAIN: 6,
  NOTAUTH: 9,
  NOTZONE: 10,
} as const;
export const flags = {
  QR: 0x80_00,
  opcode: 0x78_00,
  AA: 0x04_00,
  TC: 0x02_00,
  RD: 0x01_00,
  RA: 0x80,
  CD: 0x10,
  rcode: 0x0f,
} as const;

export const headerBytes = 12;
export const messageBytesMax = 65_535;
const labelBytesMax = 63;
const nameBytesMax = 255;
const pointerMark = 0xc0;

export interface Question {
  /** In lower case, without the last dot. A dot or a backslash within a label has a backslash before it. */
  readonly name: string;
  readonly type: number;
  readonly class: number;
  /** The offset of the first byte after this question or record. */
  readonly end: number;
}

export interface ResourceRecord extends Question {
  readonly start: number;
  readonly ttl: number;
  /** Its data lie between this offset and `end`. */
  readonly dataAt: number;
}

export interface Message {
  readonly id: number;
  readonly flags: number;
  readonly questions: readonly Question[];
  readonly answers: readonly ResourceRecord[];
  readonly additionals: readonly ResourceRecord[];
}

/** Null when it is malformed. */
export function parseMessage(bytes: Buffer): Message | null {
  let at = headerBytes;
  const question = (): Question => {
    const { name, end } = readName(bytes, at);
    at = end + 4;
    return { name, type: bytes.readUInt16BE(end), class: bytes.readUInt16BE(end + 2), end: at };
  };
  // A record begins like a question. Then come the TTL (4 bytes), the length of the data (2 bytes) and the data.
  const record = (): ResourceRecord => {
    const start = at;
    const head = question();
    at = head.end + 6 + bytes.readUInt16BE(head.end + 4);
    if (at > bytes.length) throw new RangeError("a record is cut short");
    return { ...head, start, ttl: bytes.readUInt32BE(head.end), dataAt: head.end + 6, end: at };
  };
  // `countAt` is the offset in the header of the section's number of items.
  const section = <T>(countAt: number, read: () => T): readonly T[] => {
    const items: T[] = [];
    for (let left = bytes.readUInt16BE(countAt); left > 0; left--) items.push(read());
    return items;
  };
  try {
    const questions = section(4, question);
    const answers = section(6, record);
    // The authority section is read only to get past it.
    section(8, record);
    const additionals = section(10, record);
    return { id: bytes.readUInt16BE(0), flags: bytes.readUInt16BE(2), questions, answers, additionals };
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/**
 * Reads the name at `start`, and follows its compression pointers (RFC 1035, 4.1.4). `end` is the offset after the name's own bytes, that
 * is, after its first pointer if it has one. Throws a RangeError when the name is malformed.
 */
export function readName(bytes: Buffer, start: number): { readonly name: string; readonly end: number } {
  const labels: string[] = [];
  let at = start;
  let end = 0;
  let size = 1;
  let jumps = 0;
  for (let length = bytes.readUInt8(at); length !== 0; length = bytes.readUInt8(at)) {
    if (length >= pointerMark) {
      const target = bytes.readUInt16BE(at) & 0x3f_ff;
      if (target < headerBytes || target >= at || ++jumps > nameBytesMax / 2) throw new RangeError("a pointer leads nowhere");
      end ||= at + 2;
      at = target;
      continue;
    }
    size += length + 1;
    if (length > labelBytesMax || size > nameBytesMax) throw new RangeError("a name is too long");
    const label = bytes.toString("latin1", at + 1, (at += length + 1));
    labels.push(
      /[^a-z0-9_-]/.test(label)
        ? label.replaceAll(/[.\\]/g, "\\$&").replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase())
        : label,
    );
  }
  return { name: labels.join("."), end: end || at + 1 };
}

/** Encodes a name without compression. "" is the root. */
export const nameBytes = (name: string): Buffer =>
  Buffer.from(
    `${
      name === ""
        ? ""
        : name
            .split(".")
            .map((label) => String.fromCodePoint(label.length) + label)
            .join("")
    }\0`,
    "latin1",
  );

/** A compression pointer to the name of the first question. An answer that uses it repeats the name in the case in which it was asked. */
export const questionName = Buffer.from([pointerMark, headerBytes]);

/** Encodes each value as a big-endian number of 16 bits. */
export function words(...values: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(2 * values.length);
  values.forEach((value, at) => bytes.writeUInt16BE(value, 2 * at));
  return bytes;
}

export const recordBytes = (owner: Buffer, type: number, ttl: number, data: Buffer, recordClass: number = classes.IN): Buffer =>
  Buffer.concat([owner, words(type, recordClass, ttl >>> 16, ttl & 0xff_ff, data.length), data]);

/** Type and data of the record for an IP address. */
export function addressData(host: string): { readonly type: number; readonly data: Buffer } {
  if (!host.includes(":")) return { type: types.A, data: Buffer.from(host.split(".").map(Number)) };
  // IPv6: the groups before `::` go to the front, those after it to the end, and zeros stay between. The last group may be an IPv4 address.
  const [head = [], tail = []] = host
    .split("::")
    .map((half) => (half === "" ? [] : half.split(":")))
    .map((groups) => groups.map((group) => (group.includes(".") ? addressData(group).data : words(Number.parseInt(group, 16)))));
  const data = Buffer.concat(head, 16);
  const rest = Buffer.concat(tail);
  rest.copy(data, 16 - rest.length);
  return { type: types.AAAA, data };
}

/** All instances have the same priority and weight. */
export const srvData = (port: number, target: string): Buffer => Buffer.concat([words(1, 1, port), nameBytes(target)]);

/** Over TCP each message follows its length. */
export const framed = (message: Buffer): Buffer => Buffer.concat([words(message.length), message]);

export async function* readMessages(stream: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void> {
  let unread: Buffer = Buffer.alloc(0);
  for await (const chunk of stream) {
    unread = unread.length === 0 ? chunk : Buffer.concat([unread, chunk]);
    while (unread.length >= 2 && unread.length >= 2 + unread.readUInt16BE(0)) {
      const end = 2 + unread.readUInt16BE(0);
      yield unread.subarray(2, end);
      unread = unread.subarray(end);
    }
  }
}
