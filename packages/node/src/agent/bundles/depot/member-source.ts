/** A role bundle in the depot, as an agent reads it from the members. */
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { OfferedBundle } from "@aether/core/internal/bundles/catalogue/names";
import { parseRoleIndex } from "@aether/core/internal/bundles/format/parse-index";
import type { BlobRef } from "@aether/core/internal/bundles/format/role-index";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { BundleSource } from "../../../host/role-bundle/source.ts";
import { BadBundle, verifiedBlob } from "../../../host/role-bundle/verified.ts";
import { memberSource, type MemberAccess } from "../../workloads/artifacts/cache.ts";
import { Rounds } from "../../workloads/artifacts/rounds.ts";

export interface DepotSource extends BundleSource {
  /** What has come from the members so far, without the index. */
  readonly fetched: { readonly blobs: number; readonly bytes: number };
}

/** Fetches only the index. `access` is called for each round, because the members and the certificate may change. */
export async function openOffer(offer: OfferedBundle, access: () => MemberAccess, signal: AbortSignal): Promise<DepotSource> {
  const { id, signatures } = offer;
  const readIndex = (blob: BlobRef) => download(blob, 0, access, signal);
  const indexBytes = await buffer(verifiedBlob({ readBlob: readIndex }, { digest: id, bytes: offer.indexBytes }));
  const index = parseRoleIndex(indexBytes);
  if (typeof index === "string") throw new BadBundle(`the index of the role bundle cannot be read: ${index}`);
  // The signatures cover the index, and not the catalogue's row.
  if (index.role !== offer.role) throw new BadBundle(`the depot offers a bundle of the role ${index.role} as ${offer.role}`);
  const fetched = { blobs: 0, bytes: 0 };
  async function* readBlob(blob: BlobRef, offset = 0, own = signal): AsyncIterable<Uint8Array> {
    yield* download(blob, offset, access, own);
    fetched.blobs += 1;
    fetched.bytes += blob.bytes - offset;
  }
  return { id, index, indexBytes, signatures, fetched, readBlob, close: () => Promise.resolve() };
}

/** Each round tries every member, from a random one on. Each goes on where the last one broke off. */
async function* download({ digest, bytes }: BlobRef, from: number, access: () => MemberAccess, signal: AbortSignal) {
  const rounds = new Rounds(true);
  for (let offset = from; offset < bytes;) {
    const members = access();
    const before = offset;
    const faults = new Map<string, unknown>();
    const addresses = [...members.addresses];
    addresses.push(...addresses.splice(0, Math.floor(Math.random() * addresses.length)));
    for (const address of addresses) {
      try {
        for await (const chunk of (await memberSource(address, members, digest, signal).open(offset)).body) {
          offset += chunk.length;
          yield chunk;
        }
        if (offset >= bytes) return;
        faults.set(address, new Error(`it ended after ${offset} of ${bytes} bytes`));
      } catch (error) {
        signal.throwIfAborted();
        faults.set(address, error);
      }
    }
    const pauseMs = rounds.pauseMs([...faults.values()], offset > before);
    if (pauseMs === null) throw new Error(Array.from(faults, ([address, fault]) => `${address}: ${errorText(fault)}`).join("; "));
    await sleep(pauseMs, undefined, { signal });
  }
}
