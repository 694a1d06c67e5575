/** Seals and opens the cluster's secrets. The format is in docs/internals/workloads.md, and stored values depend on it. */
import { createCipheriv, createDecipheriv, createHmac, createPrivateKey, hkdfSync } from "node:crypto";
import type { Sealed } from "@aether/core/internal/workloads/secret/events";

/** The member's CA private keys as PEM, the sealing one first. There are two while the cluster secret is being replaced. */
export type CaKeys = () => Promise<readonly string[]>;

export interface SealingKey {
  readonly id: string;
  readonly cipher: Buffer;
  readonly nonce: Buffer;
}

const algorithm = "aes-256-gcm";
const nonceBytes = 12;
const tagBytes = 16;
const lengthBytes = 4;
/** Values are padded to a multiple of this, so that the length of a password does not show. */
const blockBytes = 64;

export function deriveSealingKey(caKey: string): SealingKey {
  const scalar = Buffer.from(createPrivateKey(caKey).export({ format: "jwk" }).d ?? "", "base64url");
  const derive = (use: string, bytes: number) => Buffer.from(hkdfSync("sha256", scalar, "aether/secrets/v1", use, bytes));
  return { id: derive("id", 8).toString("hex"), cipher: derive("cipher", 32), nonce: derive("nonce", 32) };
}

/** The key of the cluster's backups in a bucket. It changes with the cluster secret. */
export const bucketEncryptionOf = ({ id, cipher }: SealingKey) => ({
  id,
  key: Buffer.from(hkdfSync("sha256", cipher, "aether/secrets/v1", "bucket", 32)),
});

export const keyIdOf = (caKey: string): string => deriveSealingKey(caKey).id;

/** The nonce is a keyed hash of path and value. So a repeated request is the same command, and an unchanged value restarts nothing. */
export function seal(key: SealingKey, path: string, value: Uint8Array): Sealed {
  const padded = Buffer.alloc(Math.ceil((lengthBytes + value.length) / blockBytes) * blockBytes);
  padded.writeUInt32BE(value.length);
  padded.set(value, lengthBytes);
  const nonce = createHmac("sha256", key.nonce).update(`${path}\n`).update(padded).digest().subarray(0, nonceBytes);
  const cipher = createCipheriv(algorithm, key.cipher, nonce).setAAD(Buffer.from(path));
  const data = Buffer.concat([nonce, cipher.update(padded), cipher.final(), cipher.getAuthTag()]);
  return { keyId: key.id, data: data.toString("base64") };
}

/** Null when it was not sealed by this key for this path. */
export function unseal(key: SealingKey, path: string, { data }: Sealed): Buffer | null {
  const bytes = Buffer.from(data, "base64");
  try {
    const decipher = createDecipheriv(algorithm, key.cipher, bytes.subarray(0, nonceBytes), { authTagLength: tagBytes });
    decipher.setAAD(Buffer.from(path)).setAuthTag(bytes.subarray(-tagBytes));
    const padded = Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -tagBytes)), decipher.final()]);
    return padded.subarray(lengthBytes, lengthBytes + padded.readUInt32BE());
  } catch {
    return null;
  }
}
