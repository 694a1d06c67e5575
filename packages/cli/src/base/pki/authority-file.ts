/** The certificate of somebody else's authority, from a file: PEM, with whatever stands around it, or DER. */
import { X509Certificate } from "node:crypto";
import { open } from "node:fs/promises";
import { resolve } from "node:path";
import { remoteCaGrammar } from "@aether/core/internal/config/backup-settings";
import { usage } from "../terminal/failure.ts";
import { faultText } from "../terminal/machine-fault.ts";
import { homePath } from "../terminal/text-file.ts";

const bytesMax = 4 * 1024 * 1024;
const hint = "name the file of the authority that signed the server's certificate, not of all that this computer trusts";

/** Only the certificates, as PEM: what else is in the file stays here. `what`: for messages. Throws a usage Failure that names the file. */
export async function readAuthorities(path: string, what: string): Promise<string> {
  const bytes = await readStart(resolve(homePath(path)), what);
  const blocks = bytes
    .toString("latin1")
    .match(/-----BEGIN (?:TRUSTED )?CERTIFICATE-----[^-]+-----END (?:TRUSTED )?CERTIFICATE-----/g);
  const found = (blocks ?? [bytes]).map((block) => pemOf(block));
  const text = found.join("");
  if (found.includes(null)) throw usage(`${what} ${path} holds no certificate that can be read`, "PEM and DER can be read");
  if (!remoteCaGrammar.pattern.test(text))
    throw usage(`${what} ${path} holds ${found.length} certificates, which is too much`, hint);
  return text;
}

function pemOf(certificate: string | Buffer): string | null {
  try {
    return new X509Certificate(certificate).toString();
  } catch {
    return null;
  }
}

async function readStart(path: string, what: string): Promise<Buffer> {
  try {
    const file = await open(path, "r");
    try {
      const { buffer, bytesRead } = await file.read(Buffer.alloc(bytesMax), 0, bytesMax);
      return buffer.subarray(0, bytesRead);
    } finally {
      await file.close();
    }
  } catch (error) {
    throw usage(`cannot read ${what} ${path}: ${faultText(error)}`, hint);
  }
}
