/** A role bundle in the cluster's depot, as an operator reads it. */
import { buffer } from "node:stream/consumers";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { parseRoleIndex } from "@aether/core/internal/bundles/format/parse-index";
import type { BlobRef } from "@aether/core/internal/bundles/format/role-index";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import type { BundleSource } from "@aether/node/internal/host/role-bundle/source";
import { BadBundle, verifiedBlob } from "@aether/node/internal/host/role-bundle/verified";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { checkReference } from "./with-depot.ts";

/** `reference`: ROLE, ROLE:VERSION or an id. */
export async function openDepotBundle(connection: Connection, reference: string): Promise<BundleSource> {
  const { id, indexBytes: bytes, signatures } = await clientOf(connection.api).roleBundles.get(checkReference(reference));
  const members = connection.context.endpoints.map((endpoint) => connection.member(endpoint));
  const readBlob = (blob: BlobRef, offset = 0) => readFromAny(members, blob, offset);
  const indexBytes = await buffer(verifiedBlob({ readBlob }, { digest: id, bytes }));
  const index = parseRoleIndex(indexBytes);
  if (typeof index === "string") throw new BadBundle(`the index of ${reference} cannot be read: ${index}`);
  return { id, index, indexBytes, signatures, readBlob, close: () => Promise.resolve() };
}

/** When a member breaks off, the next one goes on. One that fails is asked last for the other blobs. */
async function* readFromAny(members: Api[], { digest, bytes }: BlobRef, from: number): AsyncIterable<Uint8Array> {
  const faults = new Set<string>();
  let offset = from;
  for (const member of members.slice()) {
    if (offset >= bytes) return;
    try {
      let at = 0;
      for await (const chunk of await member.bytes(apiPaths.artifacts.download(digest))) {
        const fresh = chunk.subarray(Math.max(0, offset - at));
        at = at + chunk.length;
        offset = offset + fresh.length;
        if (fresh.length > 0) yield fresh;
      }
      return;
    } catch (error) {
      if (error instanceof Failure && error.reason === "forbidden") throw error;
      faults.add(errorText(error));
      members.push(...members.splice(members.indexOf(member), 1));
    }
  }
  const message = `no member gives the blob ${shortDigest(digest)}: ${[...faults].join("; ")}`;
  throw new Failure(exit.notReady, message, "see: aether cluster status");
}
