/** Keys that sign as ssh-keygen does, without a process. sshsig.test.ts has ssh-keygen verify what they sign. */
import { generateKeyPairSync, hash, sign } from "node:crypto";
import { statementOf, subjectId, type Subject } from "../subject.ts";
import type { Signer } from "../signer-policy.ts";
import type { Trust } from "../trust.ts";
import { wireStrings } from "../wire.ts";

export interface TestKey {
  readonly signer: Signer;
  sign(namespace: string, message: string, algorithm?: string): string;
  endorse(subject: Subject): string;
}

/** `isHardware`: in the form of a FIDO key. */
export function makeKey(principals: string, isHardware = false): TestKey {
  const { privateKey, publicKey } = generateKeyPairSync("ed25519");
  const type = isHardware ? "sk-ssh-ed25519@openssh.com" : "ssh-ed25519";
  const point = Buffer.from(publicKey.export({ format: "jwk" }).x ?? "", "base64url");
  const blob = wireStrings(type, point, ...(isHardware ? ["ssh:"] : []));
  const flagsAndCounter = Buffer.from(isHardware ? [1, 0, 0, 0, 7] : []);
  const signText = (namespace: string, message: string, algorithm = "sha512"): string => {
    const data = Buffer.concat([
      Buffer.from("SSHSIG"),
      wireStrings(namespace, "", algorithm, hash(algorithm, message, "buffer")),
    ]);
    const signed = isHardware
      ? Buffer.concat([hash("sha256", "ssh:", "buffer"), flagsAndCounter, hash("sha256", data, "buffer")])
      : data;
    const signature = Buffer.concat([wireStrings(type, sign(null, signed, privateKey)), flagsAndCounter]);
    const whole = Buffer.concat([Buffer.from("SSHSIG\0\0\0\x01"), wireStrings(blob, namespace, "", algorithm, signature)]);
    return `-----BEGIN SSH SIGNATURE-----\n${whole.toString("base64").replace(/.{70}/g, "$&\n").trim()}\n-----END SSH SIGNATURE-----\n`;
  };
  return {
    signer: { principals, key: `${type} ${blob.toString("base64")}` },
    sign: signText,
    endorse: (subject) => signText(subject.namespace, statementOf(subject)),
  };
}

/** The things of an agent's view in a cluster with one signer, who has signed these. */
export function signedThings(...subjects: readonly Subject[]): Readonly<Record<string, unknown>> {
  const key = makeKey("ada");
  const policy: Trust["policy"] = { signers: [key.signer], threshold: 1 };
  const signed = subjects.map(
    (subject) => [`signature/${subjectId(subject)}`, { subject, signatures: [key.endorse(subject)] }] as const,
  );
  return { "signers/current": policy, ...Object.fromEntries(signed) };
}
