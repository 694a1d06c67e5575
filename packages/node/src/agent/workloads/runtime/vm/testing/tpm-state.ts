/** Reads a TPM's encrypted state as swtpm writes it (its swtpm_nvstore.c, tlv.h and key.c), without swtpm. */
import { createDecipheriv, createHmac, pbkdf2Sync } from "node:crypto";

const tags = { encrypted: 2, hmac: 3, iv: 6 };

/** The permanent state, which has the TPM's seeds. It throws for a file that is not encrypted with this key. */
export function openTpmState(file: Buffer, key: string): Buffer {
  // The file begins with 12 bytes and a table of (offset, length, room), in which the permanent state is the first.
  const offset = file.readUInt32LE(12);
  const length = file.readUInt32LE(16);
  const blob = file.subarray(offset, offset + length);
  const fields = new Map<number, Buffer>();
  for (let at = blob.readUInt16BE(2); at < blob.length; at += 6 + blob.readUInt32BE(at + 2))
    fields.set(blob.readUInt16BE(at), blob.subarray(at + 6, at + 6 + blob.readUInt32BE(at + 2)));
  const encrypted = fields.get(tags.encrypted)!;
  const iv = fields.get(tags.iv)!;
  const cipherKey = pbkdf2Sync(key, "swtpm", 1_000, 32, "sha512");
  if (!createHmac("sha256", cipherKey).update(encrypted).update(iv).digest().equals(fields.get(tags.hmac)!))
    throw new Error("the TPM's state has another key");
  return createDecipheriv("aes-256-cbc", cipherKey, iv.subarray(0, 16)).setAutoPadding(false).update(encrypted);
}
