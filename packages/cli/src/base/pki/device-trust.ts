/** How people name the certificate of a BMC or a chassis manager. */
import { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { faultText } from "../terminal/machine-fault.ts";
import { homePath } from "../terminal/text-file.ts";

const bytesMax = 256 * 1024;

/** Only the certificates of a PEM or DER file: a private key beside them must not reach the log. */
export function readCertificates(name: string, folder: string): string | { readonly fault: string } {
  if (name.includes("-----BEGIN")) return { fault: "expected the path of a file" };
  let bytes: Buffer;
  try {
    const file = resolve(folder, homePath(name));
    const stat = statSync(file);
    if (!stat.isFile() || stat.size > bytesMax) return { fault: `${name} is not a small file` };
    bytes = readFileSync(file);
  } catch (error) {
    return { fault: `cannot read ${name}: ${faultText(error)}` };
  }
  const decoded = decodeText(bytes);
  const blocks = "text" in decoded ? [...decoded.text.matchAll(/-----BEGIN CERTIFICATE-----([^-]+)/g)] : [];
  try {
    const all = blocks.length === 0 ? [bytes] : blocks.map(([, body = ""]) => Buffer.from(body, "base64"));
    return all.map((der) => new X509Certificate(der).toString()).join("");
  } catch {
    return { fault: `${name} holds no certificate, or a damaged one` };
  }
}

/** As OpenSSL and browsers print it: "sha256 Fingerprint=AB:CD:…". */
export const plainFingerprint = (written: string): string =>
  `sha256:${written.toLowerCase().replaceAll(/^sha-?256(?: fingerprint=)?|[\s:]/g, "")}`;
