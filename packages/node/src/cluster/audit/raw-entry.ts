/** An entry of the audit chain as its readers get it, and what they verify of one whose private values are withheld. */
import type { EntryPayload } from "@aether/core/internal/kernel/event";
import { chainNext } from "@aether/store/internal/events/audit-chain";
import { decodeEntry } from "@aether/store/internal/events/entry-codec";
import { verify, type SignatureVerdict } from "../../base/pki/signing.ts";

export interface RawEntry {
  readonly index: number;
  readonly term: number;
  readonly kind: number;
  readonly data: Uint8Array;
  /** Present if `data` is not what the log holds. */
  readonly withheld?: Withheld | undefined;
}

export interface Withheld {
  /** The chain's digest after the true entry, in hex. */
  readonly after: string;
  /** Of the member that has hidden the values. */
  readonly certificate: string;
  readonly signature: string;
}

/** Null for the entries that are internal to Raft. */
export const payloadOf = ({ kind, data }: RawEntry): EntryPayload | null =>
  kind === 0 && data.length > 0 ? decodeEntry(data) : null;

/** Digests are in hex. For a withheld entry it is only a claim, until {@link verifyWithheld} has passed. */
export const digestAfter = (before: string, entry: RawEntry): string => entry.withheld?.after ?? hashEntry(before, entry);

/** The signed bytes: the entry that leads from `before` to `after` is this one, but for its private values. */
export const withheldStatement = (before: string, entry: RawEntry, after: string): Uint8Array =>
  new TextEncoder().encode(`aether-withheld-entry v1\n${hashEntry(before, entry)}\n${after}\n`);

export const verifyWithheld = (before: string, entry: RawEntry, withheld: Withheld, caPem: string): SignatureVerdict =>
  verify(withheld.certificate, caPem, withheldStatement(before, entry, withheld.after), withheld.signature);

const hashEntry = (before: string, { index, term, kind, data }: RawEntry): string =>
  Buffer.from(chainNext(Buffer.from(before, "hex"), index, term, kind, data)).toString("hex");
