/** What a new machine knows before its provisioner has come: who it is to become, and how it knows its provisioner. */
import { createHash, X509Certificate, type KeyObject } from "node:crypto";
import { isSuccess } from "effect/Result";
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import * as Schema from "effect/Schema";
import { formatIssues } from "@aether/core/internal/kernel/define";
import { between, ClusterId, ClusterName, hex, NodeName } from "@aether/core/internal/kernel/fields";
import { parseJson } from "@aether/core/internal/kernel/json";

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

/** The unit of an old machine still names a file of version 1: docs/internals/cluster.md, "Versions of the join file". */
export type JoinFileVersion = 1 | 2;

const fields = {
  cluster: Schema.Struct({ id: ClusterId, name: ClusterName }),
  node: NodeName,
  attempt: between(1, Number.MAX_SAFE_INTEGER),
  port: between(1, 65_535),
  caFingerprint: hex(64, 64),
};
const Token = Schema.String.check(Schema.isPattern(/^[A-Za-z0-9_-]{43}$/, { expected: "43 characters of base64url" }));
const Stored = Schema.Union([
  Schema.Struct({ version: Schema.Literal(1), ...fields, ticket: Token }),
  Schema.Struct({ version: Schema.Literal(2), ...fields, token: Token }),
]);
const decode = Schema.decodeUnknownResult(Stored, { errors: "all", onExcessProperty: "error" });

/** Always the same text for the same arguments. It holds the join token: mode 0600. */
export const joinFileText = (joinFile: JoinFile, version: JoinFileVersion = 2): string =>
  `${JSON.stringify({
    version,
    cluster: { id: joinFile.cluster.id, name: joinFile.cluster.name },
    node: joinFile.node,
    attempt: joinFile.attempt,
    port: joinFile.port,
    caFingerprint: joinFile.caFingerprint,
    [version === 1 ? "ticket" : "token"]: reveal(joinFile.token),
  })}\n`;

/** All faults at once; no value is repeated, since one of them is the join token. */
export function parseJoinFile(text: string): { readonly ok: JoinFile } | { readonly errors: readonly string[] } {
  const input = parseJson(text);
  if (input === undefined) return { errors: ["the text is not JSON"] };
  const result = decode(input);
  if (!isSuccess(result)) return { errors: formatIssues(result.failure.issue) };
  const stored = result.success;
  const { cluster, node, attempt, port, caFingerprint } = stored;
  const token = redact(stored.version === 1 ? stored.ticket : stored.token);
  return { ok: { cluster, node, attempt, port, caFingerprint, token } };
}

/** SHA-256 of a public key (its SPKI in DER), 64 hex digits. */
export const keyFingerprint = (key: KeyObject): string =>
  createHash("sha256")
    .update(key.export({ type: "spki", format: "der" }))
    .digest("hex");

/** Of the key in a PEM certificate. Throws when it is none. */
export const certificateFingerprint = (pem: string): string => keyFingerprint(new X509Certificate(pem).publicKey);
