/** An Ed25519 host key in the formats of OpenSSH: its PROTOCOL.key, and RFC 8709. */
import { createHash, generateKeyPairSync, randomBytes } from "node:crypto";

export interface HostKey {
  readonly privateKey: string;
  /** One line, without a line break. */
  readonly publicKey: string;
  /** As `ssh-keygen -l` prints it. */
  readonly fingerprint: string;
}

const algorithm = "ssh-ed25519";

export function makeHostKey(): HostKey {
  const { d = "", x = "" } = generateKeyPairSync("ed25519").privateKey.export({ format: "jwk" });
  const seed = Buffer.from(d, "base64url");
  const point = Buffer.from(x, "base64url");
  const blob = strings(algorithm, point);
  const check = randomBytes(4);
  const secret = Buffer.concat([check, check, strings(algorithm, point, Buffer.concat([seed, point]), "")]);
  const padding = Buffer.from([1, 2, 3, 4, 5, 6, 7]).subarray(0, -secret.length & 7);
  const file = Buffer.concat([
    Buffer.from("openssh-key-v1\0"),
    strings("none", "none", ""),
    uint32(1),
    strings(blob, Buffer.concat([secret, padding])),
  ]);
  const armour = (edge: string): string => `-----${edge} OPENSSH PRIVATE KEY-----\n`;
  return {
    privateKey: armour("BEGIN") + file.toString("base64").replaceAll(/.{1,70}/g, "$&\n") + armour("END"),
    publicKey: `${algorithm} ${blob.toString("base64")}`,
    fingerprint: `SHA256:${createHash("sha256").update(blob).digest("base64").replace(/=+$/, "")}`,
  };
}

const uint32 = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, "0"), "hex");
const strings = (...values: readonly (Buffer | string)[]): Buffer =>
  Buffer.concat(values.flatMap((value) => [uint32(value.length), Buffer.from(value)]));
