import { sign, type KeyObject } from "node:crypto";
import { envelopeFormat, signedBytes, type Envelope, type Statement } from "@aether/core/internal/sites/fleet/statement";

/** Text is PEM. */
export function sealStatement(fields: Statement, privateKeys: readonly (string | KeyObject)[]): Envelope {
  const statement = JSON.stringify(fields);
  const signatures = privateKeys.map((key) => sign("sha256", signedBytes(statement), key).toString("base64"));
  return { format: envelopeFormat, statement, signatures };
}

/** A public key as a statement names it. */
export const keyText = (key: KeyObject): string => key.export({ type: "spki", format: "der" }).toString("base64");
