/** OpenSSH's public keys and their signatures: RFC 8709 (Ed25519), RFC 5656 (ECDSA), RFC 8332 (RSA), PROTOCOL.u2f (hardware keys). */
import { createPublicKey, hash, verify } from "node:crypto";
import { decodeBase64, Malformed, orWhy, WireReader, wireStrings } from "./wire.ts";

export interface PublicKey {
  readonly type: string;
  /** `TYPE BASE64`. A key has only this one form, so different texts are different keys. */
  readonly text: string;
  /** As `ssh-keygen -l` prints it. */
  readonly fingerprint: string;
  /** Throws {@link Malformed} on what is no signature of this type of key. */
  readonly verifies: (data: Buffer, signature: Buffer) => boolean;
}

interface Algorithm {
  /** The key as a JSON Web Key, which Node can import. */
  readonly jwk: Readonly<Record<string, string>>;
  /** The key's fields in their shortest form. */
  readonly fields: readonly (Buffer | string)[];
  /** The digest for each name that a signature may have; "" stands for the key's type. Null is for Ed25519, which takes no digest. */
  readonly digests: ReadonlyMap<string, string | null>;
  /** From SSH's form of a signature to Node's. */
  readonly convert: (signature: Buffer) => Buffer;
}

const rsaBits = { min: 2048, max: 16_384 };

const algorithms = new Map<string, (reader: WireReader) => Algorithm>([
  ["ssh-ed25519", readEd25519],
  ["sk-ssh-ed25519@openssh.com", readEd25519],
  ["ecdsa-sha2-nistp256", (reader) => readEcdsa(reader, 256, "sha256")],
  ["sk-ecdsa-sha2-nistp256@openssh.com", (reader) => readEcdsa(reader, 256, "sha256")],
  ["ecdsa-sha2-nistp384", (reader) => readEcdsa(reader, 384, "sha384")],
  ["ecdsa-sha2-nistp521", (reader) => readEcdsa(reader, 521, "sha512")],
  ["ssh-rsa", readRsa],
]);

/** Parses `TYPE BASE64`. Returns a string with the reason if it is not a usable key. */
export const parsePublicKey = (text: string): PublicKey | string =>
  orWhy(() => {
    const [type, base64 = "", ...more] = text.split(" ");
    const key = readPublicKey(decodeBase64(base64));
    if (key.type !== type || more.length > 0) throw new Malformed(`it must be written as "${key.type} BASE64"`);
    return key;
  });

export function readPublicKey(bytes: Buffer): PublicKey {
  const reader = new WireReader(bytes);
  const type = reader.text();
  const read = algorithms.get(type);
  if (type.endsWith("-cert-v01@openssh.com")) throw new Malformed("it is a certificate, and only plain keys are counted");
  if (read === undefined) throw new Malformed("its type is not Ed25519, ECDSA or RSA");
  const { jwk, fields, digests, convert } = read(reader);
  // A hardware key ("sk-") has one more field, its application. Other keys get an empty list.
  const application = type.startsWith("sk-") ? [reader.bytes()] : [];
  reader.end();
  const key = importKey(jwk);
  const shortest = wireStrings(type, ...fields, ...application);
  const verifies = (data: Buffer, signature: Buffer): boolean => {
    const parts = new WireReader(signature);
    const name = parts.text();
    const digest = digests.get(name) ?? (name === type ? digests.get("") : undefined);
    if (digest === undefined) throw new Malformed("its algorithm does not fit its key, or uses SHA-1");
    const value = convert(parts.bytes());
    // A hardware key signs its application, a byte of flags and a counter, and the digest of the data.
    const signed = application.flatMap((one) => [hash("sha256", one, "buffer"), parts.take(5), hash("sha256", data, "buffer")]);
    parts.end();
    return verify(digest, signed.length === 0 ? data : Buffer.concat(signed), { key, dsaEncoding: "ieee-p1363" }, value);
  };
  const fingerprint = `SHA256:${hash("sha256", shortest, "base64").replace(/=+$/, "")}`;
  return { type, text: `${type} ${shortest.toString("base64")}`, fingerprint, verifies };
}

function importKey(key: Algorithm["jwk"]): ReturnType<typeof createPublicKey> {
  try {
    return createPublicKey({ format: "jwk", key });
  } catch {
    throw new Malformed("its numbers are no key");
  }
}

function readEd25519(reader: WireReader): Algorithm {
  const point = reader.bytes();
  const jwk = { kty: "OKP", crv: "Ed25519", x: point.toString("base64url") };
  return { jwk, fields: [point], digests: new Map([["", null]]), convert: (signature) => signature };
}

function readEcdsa(reader: WireReader, bits: number, digest: string): Algorithm {
  const curve = reader.text();
  const point = reader.bytes();
  const size = Math.ceil(bits / 8);
  // An uncompressed point is the byte 4, then x and y.
  if (curve !== `nistp${bits}` || point[0] !== 4 || point.length !== 1 + 2 * size)
    throw new Malformed(`it is no point of P-${bits}`);
  const x = point.toString("base64url", 1, 1 + size);
  const y = point.toString("base64url", 1 + size);
  const convert = (signature: Buffer): Buffer => {
    const numbers = new WireReader(signature);
    const pair = [padded(numbers.unsigned(), size), padded(numbers.unsigned(), size)];
    numbers.end();
    return Buffer.concat(pair);
  };
  return { jwk: { kty: "EC", crv: `P-${bits}`, x, y }, fields: [curve, point], digests: new Map([["", digest]]), convert };
}

function readRsa(reader: WireReader): Algorithm {
  const exponent = reader.unsigned();
  const modulus = reader.unsigned();
  // `clz32` counts the leading zeros of the first byte as a 32-bit number, which has 24 more than the byte.
  const bits = modulus.length * 8 + 24 - Math.clz32(modulus[0] ?? 0);
  if (bits < rsaBits.min || bits > rsaBits.max)
    throw new Malformed(`it has ${Math.max(bits, 0)} bits, and RSA needs ${rsaBits.min} to ${rsaBits.max}`);
  // With the exponent 1 every text is its own signature.
  if (exponent.length === 0 || exponent.length > 8 || BigInt(`0x${exponent.toString("hex")}`) < 3n)
    throw new Malformed("its exponent is not usable");
  return {
    jwk: { kty: "RSA", e: exponent.toString("base64url"), n: modulus.toString("base64url") },
    // SSH's numbers are signed, so one whose top bit is set gets a zero byte in front.
    fields: [exponent, modulus].map((number) => padded(number, number.length + ((number[0] ?? 0) >> 7))),
    digests: new Map([
      ["rsa-sha2-256", "sha256"],
      ["rsa-sha2-512", "sha512"],
    ]),
    convert: (signature) => padded(signature, modulus.length),
  };
}

function padded(number: Buffer, size: number): Buffer {
  if (number.length > size) throw new Malformed("it has a number that is too long");
  return Buffer.concat([Buffer.alloc(size - number.length), number]);
}
