/** A text of one or more CA certificates, as `tls.ca` and a context's `ca` are. There are two while the cluster secret is rotated. */
import { createHash, X509Certificate } from "node:crypto";

/** In their order. Other blocks and text are ignored. Throws on a certificate that cannot be read. */
export const casIn = (bundle: string): readonly X509Certificate[] =>
  (bundle.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [])
    .map((pem) => new X509Certificate(pem))
    .filter(({ ca }) => ca);

export const issuerIn = (cas: readonly X509Certificate[], certificate: X509Certificate): X509Certificate | undefined =>
  cas.find(({ publicKey }) => certificate.verify(publicKey));

/** What names a CA in the log and in join tokens. Of a bundle it is the first one's. */
export const caPin = (ca: X509Certificate | string): string =>
  createHash("sha256")
    .update((typeof ca === "string" ? new X509Certificate(ca) : ca).publicKey.export({ type: "spki", format: "der" }))
    .digest("hex")
    .slice(0, 32);
