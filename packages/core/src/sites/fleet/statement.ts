/** What a site signs and sends to its hub (docs/internals/sites.md). The hub trusts none of it beyond its own row. */
import { createPublicKey, verify } from "node:crypto";
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import { NullOr, Struct } from "effect/Schema";
import { reject, type Rejection } from "../../kernel/command.ts";
import { formatIssues } from "../../kernel/define.ts";
import { ClusterId, ClusterName, hex, Index, listOf, matching, text, Timestamp } from "../../kernel/fields.ts";
import { parseJson } from "../../kernel/json.ts";

export const summaryLimits = { reasons: 5, operations: 8, versions: 6, textChars: 240 } as const;

/** A word and not a list of choices, since a site may run a newer release than its hub. */
const Word = matching(/^[a-z][A-Za-z-]{0,39}$/, "a word");
const Line = text(summaryLimits.textChars);

/** It has no times and no counters, so it changes only when the site does. Nor has it commands, which a person might paste. */
export const Summary = Struct({
  health: Word,
  phase: Word,
  /** The worst first. */
  reasons: listOf(Struct({ severity: Word, text: Line }), summaryLimits.reasons),
  nodes: Struct({ total: Index, reachable: Index }),
  /** Of Aether, the oldest first. */
  versions: listOf(text(64), summaryLimits.versions),
  /** Those that are open, or need an operator. First come those that wait for a person, then the newest. */
  operations: listOf(
    Struct({ id: hex(8, 8), kind: Word, title: Line, state: Word, done: Index, total: Index }),
    summaryLimits.operations,
  ),
  profile: NullOr(Struct({ name: text(63), version: Index, deviations: Index })),
});
export type Summary = typeof Summary.Type;

/** Base64 of a public key (SPKI, DER). */
const Key = matching(/^[A-Za-z0-9+/=]{40,200}$/, "a public key");
export const identityFields = { clusterId: ClusterId, keys: listOf(Key, 2) };
/** The head of the site's audit chain, and the site's own clock. */
export const Position = Struct({ index: Index, chain: hex(64, 64), at: Timestamp });

export const Statement = Struct({
  site: ClusterName,
  /** `keys` are those of the site's CA: two while its secret is rotated, the signing one first. */
  ...identityFields,
  /** The clusters that it was recovered from. */
  ancestors: listOf(ClusterId, 16),
  position: Position,
  /** The hub's clock as the site knew it before it read its rows. Null in a file. */
  hubTime: NullOr(Timestamp),
  summary: Summary,
});
export type Statement = typeof Statement.Type;

export const envelopeFormat = "aether-site-summary/1";
export const envelopeBytesMax = 64 * 1024;

/** `statement` is JSON text, so that the signed bytes survive any encoder. One signature for each key. */
export const Envelope = Struct({
  format: Schema.Literal(envelopeFormat),
  statement: text(24 * 1024),
  signatures: listOf(text(200), 2),
});
export type Envelope = typeof Envelope.Type;

export const signedBytes = (statement: string): Buffer => Buffer.from(`${envelopeFormat}\n${statement}`);

/** Fields that a newer release has added are dropped. */
const decodeStatement = Schema.decodeUnknownResult(Statement);

/** The statement is not yet known to be signed. */
export function readStatement({ statement }: Envelope): Statement | Rejection {
  const result = decodeStatement(parseJson(statement));
  if (Result.isSuccess(result)) return result.success;
  return reject("invalid", `the summary cannot be read: ${formatIssues(result.failure.issue)[0]}`, "export it again");
}

export const isSignedBy = ({ statement, signatures }: Envelope, keys: readonly string[]): boolean =>
  keys.some((text64) => {
    try {
      const key = createPublicKey({ key: Buffer.from(text64, "base64"), format: "der", type: "spki" });
      return signatures.some((signature) => verify("sha256", signedBytes(statement), key, Buffer.from(signature, "base64")));
    } catch {
      // It is no key, or none that signs in this way.
      return false;
    }
  });
