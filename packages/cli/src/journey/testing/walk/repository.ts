/**
 * An empty restic repository with a cheap key. `restic init` chooses a key that costs every later call half a second of CPU, and one backup of
 * an application makes dozens of calls. The format is that of "Keys, Encryption and MAC" in restic's design document.
 */
import { createCipheriv, hash, randomBytes, scryptSync } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

export const repositoryPassword = "tuna";

/** An irreducible polynomial of degree 53, as restic's chunker needs one. */
const polynomial = "3da3358b4dc173";

export function createRepository(folder: string): void {
  for (const name of ["data", "index", "keys", "locks", "snapshots"]) mkdirSync(join(folder, name), { recursive: true });
  const masterKey = randomBytes(64);
  const part = (from: number, to: number): string => masterKey.toString("base64", from, to);
  const cost = { N: 16, r: 1, p: 1 };
  const salt = randomBytes(64);
  const userKey = scryptSync(repositoryPassword, salt, 64, cost);
  const data = seal(userKey, { encrypt: part(0, 32), mac: { k: part(32, 48), r: part(48, 64) } });
  const keyFile = JSON.stringify({ kdf: "scrypt", ...cost, salt: salt.toString("base64"), data: data.toString("base64") });
  writeFileSync(join(folder, "keys", hash("sha256", keyFile)), keyFile);
  const config = { version: 1, id: randomBytes(32).toString("hex"), chunker_polynomial: polynomial };
  writeFileSync(join(folder, "config"), seal(masterKey, config));
}

/** AES-256-CTR with the key's first half, and Poly1305-AES with the second. */
function seal(key: Buffer, value: unknown): Buffer {
  const nonce = randomBytes(16);
  const ciphertext = createCipheriv("aes-256-ctr", key.subarray(0, 32), nonce).update(JSON.stringify(value));
  const pad = createCipheriv("aes-128-ecb", key.subarray(32, 48), null).update(nonce);
  return Buffer.concat([nonce, ciphertext, poly1305(key.subarray(48), pad, ciphertext)]);
}

/** RFC 8439, section 2.5. Node has it only together with ChaCha20. */
function poly1305(key: Buffer, pad: Buffer, message: Buffer): Uint8Array {
  const littleEndian = (bytes: readonly number[]): bigint => bytes.reduceRight((sum, byte) => sum * 256n + BigInt(byte), 0n);
  const factor = littleEndian([...key]) & 0x0ffffffc0ffffffc0ffffffc0fffffffn;
  let sum = 0n;
  for (let offset = 0; offset < message.length; offset += 16)
    sum = ((sum + littleEndian([...message.subarray(offset, offset + 16), 1])) * factor) % (2n ** 130n - 5n);
  const tag = sum + littleEndian([...pad]);
  return Uint8Array.from({ length: 16 }, (_, index) => Number((tag >> BigInt(8 * index)) & 255n));
}
