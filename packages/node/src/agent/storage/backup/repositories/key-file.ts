/**
 * The keys of a repository below the cluster's address (docs/internals/storage.md). The format of a key file is that of
 * restic's design document, "Keys, Encryption and MAC".
 *
 * A **repository key** is what restic's scrypt makes of the operator's password and a salt that only this repository has. With it a node can
 * write the key file that the operator's password opens, and it learns neither that password nor the key of another repository.
 */
import { createCipheriv, createHmac, hash, scrypt, scryptSync } from "node:crypto";
import { poly1305 } from "@noble/ciphers/_poly1305.js";

export interface KeyFile {
  /** Its name in the folder `keys`. */
  readonly id: string;
  readonly content: string;
}

/** Marks the key files that Aether has written, in `restic key list`. */
export const keyHost = "aether";

/** As much as restic chooses on a present machine. A change would change every key. */
const operatorCost = { N: 32_768, r: 8, p: 4 };
/** A node's password is 256 random bits, so guessing it need not be slow. */
const nodeCost = { N: 128, r: 1, p: 1 };

/** restic wants 64 bytes. */
const saltOf = (name: string): Buffer => hash("sha512", `aether/repository/v1\n${name}`, "buffer");

export function deriveRepositoryKey(password: string, name: string): Promise<Buffer> {
  return new Promise((resolve, reject) =>
    scrypt(password, saltOf(name), 64, { ...operatorCost, maxmem: 2 ** 26 }, (error, key) =>
      error ? reject(error) : resolve(key),
    ),
  );
}

export const nodePasswordOf = (repositoryKey: Buffer): string => createHmac("sha256", repositoryKey).update("node").digest("hex");

/** `masterKey` is what `restic cat masterkey` prints. The same arguments give the same file. */
export function makeOperatorKeyFile(name: string, repositoryKey: Buffer, masterKey: object): KeyFile {
  return makeKeyFile({ username: "operator", ...operatorCost }, saltOf(name), repositoryKey, masterKey);
}

export function makeNodeKeyFile(name: string, repositoryKey: Buffer, masterKey: object): KeyFile {
  const key = scryptSync(nodePasswordOf(repositoryKey), saltOf(name), 64, nodeCost);
  return makeKeyFile({ username: "node", ...nodeCost }, saltOf(name), key, masterKey);
}

function makeKeyFile(fields: object, salt: Buffer, key: Buffer, masterKey: object): KeyFile {
  const data = sealForRestic(key, masterKey).toString("base64");
  const content = JSON.stringify({ hostname: keyHost, kdf: "scrypt", ...fields, salt: salt.toString("base64"), data });
  return { id: hash("sha256", content), content };
}

/** IV, AES-256-CTR and Poly1305-AES. `key` has 64 bytes. The IV is a keyed hash of the content, so only equal contents share one. */
export function sealForRestic(key: Buffer, content: object): Buffer {
  const plain = JSON.stringify(content);
  const iv = createHmac("sha256", key).update(`iv\n${plain}`).digest().subarray(0, 16);
  const text = createCipheriv("aes-256-ctr", key.subarray(0, 32), iv).update(plain);
  const pad = createCipheriv("aes-128-ecb", key.subarray(32, 48), null).update(iv);
  return Buffer.concat([iv, text, poly1305(text, Buffer.concat([key.subarray(48), pad]))]);
}
