/** What a new machine knows before its provisioner has come: who it is to become, and how it knows its provisioner. */
import { createHash, X509Certificate, type KeyObject } from "node:crypto";
import { isSuccess } from "effect/Result";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import * as Schema from "effect/Schema";
import { faultsOf } from "@aether/core/kernel/define";
import { between, ClusterId, ClusterName, hex, NodeName } from "@aether/core/kernel/fields";

export interface JoinFile {
  readonly cluster: { readonly id: string; readonly name: string };
  readonly node: string;
  readonly attempt: number;
  /** Where the node waits, and where its daemon listens afterwards. */
  readonly port: number;
  /** {@link keyFingerprint} of the cluster's CA. */
  readonly caFingerprint: string;
  readonly token: Redacted;
}

const Stored = Schema.Struct({
  version: Schema.Literals([1]),
  cluster: Schema.Struct({ id: ClusterId, name: ClusterName }),
  node: NodeName,
  attempt: between(1, Number.MAX_SAFE_INTEGER),
  port: between(1, 65_535),
  caFingerprint: hex(64, 64),
  ticket: Schema.String.check(Schema.isPattern(/^[A-Za-z0-9_-]{43}$/, { expected: "43 characters of base64url" })),
});
const decode = Schema.decodeUnknownResult(Stored, { errors: "all", onExcessProperty: "error" });

/** The text of `birth.json`, always the same for the same join file. It holds the join token: mode 0600. */
export const joinFileText = (joinFile: JoinFile): string =>
  `${JSON.stringify({
    version: 1,
    cluster: { id: joinFile.cluster.id, name: joinFile.cluster.name },
    node: joinFile.node,
    attempt: joinFile.attempt,
    port: joinFile.port,
    caFingerprint: joinFile.caFingerprint,
    ticket: reveal(joinFile.token),
  })}\n`;

/** All faults at once; no value is repeated, since one of them is the join token. */
export function parseJoinFile(text: string): { readonly ok: JoinFile } | { readonly errors: readonly string[] } {
  let input: unknown;
  try {
    input = JSON.parse(text);
  } catch {
    return { errors: ["the text is not JSON"] };
  }
  const result = decode(input);
  if (!isSuccess(result)) return { errors: faultsOf(result.failure.issue) };
  const { version: _, ticket, ...rest } = result.success;
  return { ok: { ...rest, token: redact(ticket) } };
}

/** SHA-256 of a public key (its SPKI in DER), 64 hex digits. */
export const keyFingerprint = (key: KeyObject): string =>
  createHash("sha256")
    .update(key.export({ type: "spki", format: "der" }))
    .digest("hex");

/** Of the key in a PEM certificate. Throws when it is none. */
export const certificateFingerprint = (pem: string): string => keyFingerprint(new X509Certificate(pem).publicKey);
