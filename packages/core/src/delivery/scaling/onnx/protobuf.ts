/** Reads one level of a Protocol Buffers message (https://protobuf.dev/programming-guides/encoding/). */

/** Why a file cannot serve as a model. Its message completes "the model …". */
export class BadModel extends Error {}

const damaged = (): BadModel => new BadModel("is not an ONNX file, or is cut short");
const fieldsMax = 4_096;
const wireTypes = { varint: 0, fixed64: 1, lengthDelimited: 2, fixed32: 5 };

export class Message {
  readonly #fields = new Map<number, (number | Uint8Array)[]>();

  constructor(bytes: Uint8Array) {
    const cursor = { bytes, at: 0 };
    for (let count = 0; cursor.at < bytes.length; count++) {
      if (count === fieldsMax) throw new BadModel(`has a list of more than ${fieldsMax} entries`);
      const tag = varint(cursor);
      const field = Math.floor(tag / 8);
      if (field < 1) throw damaged();
      const value = readValue(cursor, tag % 8);
      const values = this.#fields.get(field);
      if (values === undefined) this.#fields.set(field, [value]);
      else values.push(value);
    }
  }

  /** Reads both the packed and the unpacked encoding of a repeated field. */
  integers(field: number): number[] {
    const all: number[] = [];
    for (const value of this.#fields.get(field) ?? []) {
      if (typeof value === "number") all.push(value);
      else
        for (const cursor = { bytes: value, at: 0 }; cursor.at < value.length && all.length <= fieldsMax;)
          all.push(varint(cursor));
    }
    if (all.length > fieldsMax) throw new BadModel(`has a list of more than ${fieldsMax} entries`);
    return all;
  }

  /** Reads the packed and the unpacked encoding, and also a bytes field of little-endian floats. */
  floats(field: number): Float32Array {
    const parts = this.bytes(field);
    if (parts.some(({ length }) => length % 4 !== 0)) throw damaged();
    const all = new Float32Array(parts.reduce((sum, { length }) => sum + length / 4, 0));
    let count = 0;
    for (const part of parts) {
      const view = new DataView(part.buffer, part.byteOffset, part.length);
      for (let at = 0; at < part.length; at += 4) all[count++] = view.getFloat32(at, true);
    }
    return all;
  }

  bytes(field: number): Uint8Array[] {
    return (this.#fields.get(field) ?? []).map((value) => {
      if (typeof value === "number") throw damaged();
      return value;
    });
  }

  /** Makes one character of each byte and decodes no UTF-8, because names are only compared. */
  texts(field: number): string[] {
    return this.bytes(field).map((bytes) => {
      if (bytes.length > fieldsMax) throw new BadModel(`has a name of more than ${fieldsMax} bytes`);
      return String.fromCodePoint(...bytes);
    });
  }

  messages(field: number): Message[] {
    return this.bytes(field).map((bytes) => new Message(bytes));
  }

  message(field: number): Message {
    return new Message(this.bytes(field).at(-1) ?? new Uint8Array());
  }

  integer(field: number): number | undefined {
    return this.integers(field).at(-1);
  }

  text(field: number): string {
    return this.texts(field).at(-1) ?? "";
  }
}

interface Cursor {
  readonly bytes: Uint8Array;
  at: number;
}

function readValue(cursor: Cursor, wireType: number): number | Uint8Array {
  switch (wireType) {
    case wireTypes.varint:
      return varint(cursor);
    case wireTypes.fixed64:
      return take(cursor, 8);
    case wireTypes.lengthDelimited:
      return take(cursor, varint(cursor));
    case wireTypes.fixed32:
      return take(cursor, 4);
    default:
      throw damaged();
  }
}

/** As an int64. Exact within ±2^53. */
function varint(cursor: Cursor): number {
  let value = 0;
  let complement = 0;
  for (let place = 0; place < 10; place++) {
    const byte = cursor.bytes[cursor.at++];
    if (byte === undefined) break;
    if (place === 9) return byte === 1 ? -complement - 1 : value;
    value += (byte & 127) * 128 ** place;
    complement += (~byte & 127) * 128 ** place;
    if (byte < 128) return value;
  }
  throw damaged();
}

function take(cursor: Cursor, length: number): Uint8Array {
  if (length < 0 || cursor.at + length > cursor.bytes.length) throw damaged();
  return cursor.bytes.subarray(cursor.at, (cursor.at += length));
}
