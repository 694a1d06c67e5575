/** Ed25519 keys and their certificates in the formats of OpenSSH: its PROTOCOL.key and PROTOCOL.certkeys, RFC 8709 and RFC 5656. */
import { createHash, createPrivateKey, createPublicKey, randomBytes, sign } from "node:crypto";

export interface SshKey {
  readonly privateKey: string;
  /** One line, without a line break. */
  readonly publicKey: string;
  /** The 32 bytes of the public key. */
  readonly point: Buffer;
  /** As `ssh-keygen -l` prints it. */
  readonly fingerprint: string;
}

const algorithm = "ssh-ed25519";
const certificateAlgorithm = "ssh-ed25519-cert-v01@openssh.com";
const caAlgorithm = "ecdsa-sha2-nistp256";
const userCertificate = 1;
/** RFC 8410: the bytes of a PKCS#8 key before its seed. */
const pkcs8Head = Buffer.from("302e020100300506032b657004220420", "hex");

/** The same 32 bytes give the same texts. */
export function sshKeyFromSeed(seed: Buffer): SshKey {
  const key = createPrivateKey({ key: Buffer.concat([pkcs8Head, seed]), format: "der", type: "pkcs8" });
  const point = Buffer.from(key.export({ format: "jwk" }).x ?? "", "base64url");
  const blob = strings(algorithm, point);
  // The check only tells a wrong passphrase, and the file has none.
  const check = uint32(0);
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
    publicKey: sshPublicKey(point),
    point,
    fingerprint: `SHA256:${createHash("sha256").update(blob).digest("base64").replace(/=+$/, "")}`,
  };
}

export const sshPublicKey = (point: Buffer): string => `${algorithm} ${strings(algorithm, point).toString("base64")}`;

/** The public key of the cluster's CA as a line of OpenSSH. `ca` is the PEM of its certificate or key. */
export const sshAuthority = (ca: string): string => `${caAlgorithm} ${authorityBlob(ca).toString("base64")}`;

/** Lets `key` log in as `user` until `untilMs`, with a terminal and without forwarding. `caKey` is PEM. */
export function certifySshKey(caKey: string, key: Pick<SshKey, "point">, user: string, untilMs: number): string {
  const serial = uint64(0);
  // A new machine's clock may be far behind.
  const validAfter = uint64(0);
  const criticalOptions = "";
  const reserved = "";
  const signed = Buffer.concat([
    strings(certificateAlgorithm, randomBytes(32), key.point),
    serial,
    uint32(userCertificate),
    strings("aether", strings(user)),
    validAfter,
    uint64(Math.floor(untilMs / 1000)),
    strings(criticalOptions, strings("permit-pty", ""), reserved, authorityBlob(caKey)),
  ]);
  const pair = sign("sha256", signed, { key: caKey, dsaEncoding: "ieee-p1363" });
  const signature = strings(caAlgorithm, strings(mpint(pair.subarray(0, 32)), mpint(pair.subarray(32))));
  return `${certificateAlgorithm} ${Buffer.concat([signed, strings(signature)]).toString("base64")}`;
}

function authorityBlob(ca: string): Buffer {
  const point = createPublicKey(ca).export({ type: "spki", format: "der" }).subarray(-65);
  return strings(caAlgorithm, "nistp256", point);
}

/** RFC 4251: a positive number begins with a zero byte only if its highest bit is set. */
function mpint(bytes: Buffer): Buffer {
  const digits = bytes.subarray(bytes.findIndex((byte) => byte !== 0));
  return digits.readUInt8(0) < 0x80 ? digits : Buffer.concat([Buffer.of(0), digits]);
}

const uint32 = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, "0"), "hex");
const uint64 = (value: number): Buffer => Buffer.from(value.toString(16).padStart(16, "0"), "hex");
const strings = (...values: readonly (Buffer | string)[]): Buffer =>
  Buffer.concat(values.flatMap((value) => [uint32(value.length), Buffer.from(value)]));
