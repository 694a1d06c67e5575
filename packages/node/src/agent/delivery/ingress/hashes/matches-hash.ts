/** The hashes of htpasswd: bcrypt, MD5-crypt under Apache's name and its own, and SHA-1 with or without a salt. */
import { hash, timingSafeEqual } from "node:crypto";
import { compareSync } from "bcryptjs";

const sha1Bytes = 20;
const alphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
/** The order in which MD5-crypt prints the bytes of its digest. */
const byteGroups = [[0, 6, 12], [1, 7, 13], [2, 8, 14], [3, 9, 15], [4, 10, 5], [11]];

const md5 = (...parts: readonly Buffer[]): Buffer => hash("md5", Buffer.concat(parts), "buffer");

/** `stored` has passed `parseCredentials`. This can take seconds. */
export function matchesHash(password: string, stored: string): boolean {
  if (stored.startsWith("$2")) return compareSync(password, stored);
  if (stored.startsWith("{SSHA}")) return matchesSaltedSha1(password, Buffer.from(stored.slice("{SSHA}".length), "base64"));
  const computed = stored.startsWith("{SHA}")
    ? `{SHA}${hash("sha1", password, "base64")}`
    : md5Crypt(Buffer.from(password), stored);
  return timingSafeEqual(Buffer.from(computed), Buffer.from(stored));
}

/** `stored` is the digest and then the salt. */
function matchesSaltedSha1(password: string, stored: Buffer): boolean {
  const salted = Buffer.concat([Buffer.from(password), stored.subarray(sha1Bytes)]);
  return timingSafeEqual(hash("sha1", salted, "buffer"), stored.subarray(0, sha1Bytes));
}

/** Hashes the password with the scheme and the salt of `stored`. */
function md5Crypt(password: Buffer, stored: string): string {
  const prefix = stored.slice(0, stored.lastIndexOf("$"));
  const salt = Buffer.from(prefix.slice(prefix.lastIndexOf("$") + 1));
  const parts = [password, Buffer.from(prefix), Buffer.alloc(password.length, md5(password, salt, password))];
  for (let bits = password.length; bits > 0; bits >>= 1) parts.push(bits % 2 === 1 ? Buffer.alloc(1) : password.subarray(0, 1));
  let digest = md5(...parts);
  for (let round = 0; round < 1_000; round++) {
    const middle = [...(round % 3 === 0 ? [] : [salt]), ...(round % 7 === 0 ? [] : [password])];
    digest = round % 2 === 1 ? md5(password, ...middle, digest) : md5(digest, ...middle, password);
  }
  let text = `${prefix}$`;
  for (const group of byteGroups) {
    const value = group.reduce((sum, index) => sum * 256 + digest.readUInt8(index), 0);
    for (let digit = 0; digit <= group.length; digit++) text += alphabet.charAt((value >> (6 * digit)) % 64);
  }
  return text;
}
