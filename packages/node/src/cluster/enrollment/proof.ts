/**
 * How a machine and its provisioner authenticate each other: an HMAC, keyed with the join token, over all that the two must agree on. It
 * covers the key of the machine's TLS certificate, so a man in the middle, who has another key, cannot pass a proof on.
 */
import { createHash, createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { value as reveal } from "effect/Redacted";
import type { JoinFile } from "./join-file.ts";

/** What both sides saw of one encounter. Nonces: 43 characters of base64url; `tlsKey`: the fingerprint of the node's key. */
export interface Encounter {
  readonly provisionerNonce: string;
  readonly nodeNonce: string;
  readonly tlsKey: string;
}

export const freshNonce = (): string => randomBytes(32).toString("base64url");
export const isNonce = (value: unknown): value is string => typeof value === "string" && /^[A-Za-z0-9_-]{43}$/.test(value);

/** By which the machine shows that it is the one with this join token. */
export const nodeProof = (joinFile: JoinFile, encounter: Encounter): string => prove(joinFile, encounter, ["node"]);

/** By which the provisioner shows that it holds the join token and sent this body. The label "maker" is part of the protocol. */
export const provisionerProof = (joinFile: JoinFile, encounter: Encounter, body: Uint8Array): string =>
  prove(joinFile, encounter, ["maker", createHash("sha256").update(body).digest("hex")]);

function prove(joinFile: JoinFile, { provisionerNonce, nodeNonce, tlsKey }: Encounter, role: readonly string[]): string {
  const { cluster, node, attempt } = joinFile;
  const words = ["aether/enrolment/v1", ...role, cluster.id, node, String(attempt), provisionerNonce, nodeNonce, tlsKey];
  return createHmac("sha256", Buffer.from(reveal(joinFile.token), "base64url"))
    .update(JSON.stringify(words))
    .digest("base64url");
}

/** Compares in constant time. */
export function isSameProof(expected: string, given: unknown): boolean {
  if (typeof given !== "string") return false;
  const a = Buffer.from(expected);
  const b = Buffer.from(given);
  return a.length === b.length && timingSafeEqual(a, b);
}
