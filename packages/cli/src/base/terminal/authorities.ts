import { X509Certificate } from "node:crypto";
import { usage } from "./failure.ts";
import { printable } from "./printable.ts";
import { readLines } from "./text-file.ts";

/** The PEM of the file that --ca names. */
export async function readAuthorities(path: string): Promise<string> {
  // Only the certificates go into the log, whatever else the file holds.
  const found =
    (await readLines(path, { what: "the authority" })).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    if (found.length > 0) return found.map((pem) => new X509Certificate(pem).toString()).join("");
  } catch {
    // It is damaged.
  }
  throw usage(
    `--ca ${printable(path)} holds no certificate that can be read`,
    "it takes PEM, which begins with -----BEGIN CERTIFICATE-----",
  );
}
