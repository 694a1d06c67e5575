/**
 * The raw entries that viewers and audit sinks get. The chain's digests cover every byte, so an entry without its private values no longer
 * leads from the digest before it to the one after it. A member signs that step instead (docs/internals/sites.md).
 */
import { hideEntry } from "@aether/core/internal/api/viewer-filter";
import type { EntryPayload } from "@aether/core/internal/kernel/event";
import { encodeEntry, EntryTooLarge } from "@aether/store/internal/events/entry-codec";
import type { Signer } from "../../base/pki/signing.ts";
import { digestAfter, payloadOf, withheldStatement, type RawEntry } from "./raw-entry.ts";

export interface ShownEntry {
  /** The chain's digest before the entry, in hex. */
  readonly before: string;
  readonly entry: RawEntry;
  readonly payload: EntryPayload | null;
}

export function* withholdValues(
  range: { readonly before: string; readonly entries: readonly RawEntry[] },
  signer: Signer,
): Generator<ShownEntry> {
  let { before } = range;
  for (const entry of range.entries) {
    const after = digestAfter(before, entry);
    const payload = payloadOf(entry);
    const hidden = payload && hideEntry(payload);
    if (hidden === null || hidden === payload) yield { before, entry, payload };
    else {
      const shown = { ...entry, data: encodeHidden(hidden) };
      const signature = signer.sign(withheldStatement(before, shown, after));
      yield { before, entry: { ...shown, withheld: { after, certificate: signer.certificate, signature } }, payload: hidden };
    }
    before = after;
  }
}

function encodeHidden(hidden: EntryPayload): Uint8Array {
  // The record of the request has a digest of its command, against which a reader could try guesses.
  const payload = { ...hidden, request: null };
  try {
    return encodeEntry(payload);
  } catch (error) {
    // A mark may be longer than its value.
    if (!(error instanceof EntryTooLarge)) throw error;
    return encodeEntry({ ...payload, events: payload.events.map(({ type, v, id }) => ({ type, v, id })) });
  }
}
