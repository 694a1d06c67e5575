/** Puts a role bundle into the depot: its missing blobs as artifacts, and then its row (docs/internals/bundles.md). */
import { depotLimits } from "@aether/core/internal/bundles/catalogue/names";
import { bundleText } from "@aether/core/internal/maintenance/rollout/bundle-text";
import { listBlobs, type BlobRef } from "@aether/core/internal/bundles/format/role-index";
import { blobTag } from "@aether/core/internal/workloads/artifact/names";
import { inParts } from "@aether/node/internal/agent/workloads/artifacts/folder";
import type { BundleSource } from "@aether/node/internal/host/role-bundle/source";
import { verifiedBlob } from "@aether/node/internal/host/role-bundle/verified";
import { clientOf, once } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { transferArtifact, type Members } from "../../workloads/artifact/transfer.ts";

type Depot = Members & Pick<Connection, "api">;
type Terminal = Pick<Shell, "err" | "errIsTerminal" | "columns">;

export interface Pushed {
  readonly id: string;
  readonly role: string;
  readonly version: string;
  readonly sequence: number;
  /** False: the depot had it, with these signatures. */
  readonly changed: boolean;
  /** The blobs that the depot lacked, its index among them. */
  readonly newBlobs: number;
  readonly newBytes: number;
}

/** A smaller push is done before anybody reads its progress. */
const quietBytes = 4 * 2 ** 20;

export async function pushBundle(connection: Depot, shell: Terminal, source: BundleSource): Promise<Pushed> {
  const { id, index, indexBytes, signatures } = source;
  if (indexBytes.length > depotLimits.indexBytes) {
    const message = `the index of ${bundleText(index)} has more than the ${bytesText(depotLimits.indexBytes)} that the depot takes`;
    throw new Failure(exit.rejected, message, "pack small files into one");
  }
  const depot = clientOf(connection.api).roleBundles;
  const body = { index: Buffer.from(indexBytes).toString(), signatures };
  const { missing } = await depot.plan({ body });
  // Rows do not say that members still have the bytes. So pushing a known bundle has them check, and supplies what they have lost.
  const all = [{ digest: id, bytes: indexBytes.length }, ...listBlobs(index)].filter(({ bytes }) => bytes > 0);
  await uploadBlobs(connection, shell, source, missing.length === 0 ? all : missing);
  const { changed } = await depot.push(id, once({ body }));
  const { role, version, sequence } = index;
  return { id, role, version, sequence, changed, newBlobs: missing.length, newBytes: sumBytes(missing) };
}

async function uploadBlobs(connection: Depot, shell: Terminal, source: BundleSource, blobs: readonly BlobRef[]): Promise<void> {
  // A connection for each blob would cost a handshake each.
  const apis = new Map(connection.context.endpoints.map((endpoint) => [endpoint, connection.member(endpoint)]));
  const members = { context: connection.context, member: (endpoint: string) => apis.get(endpoint) ?? connection.api };
  const total = sumBytes(blobs);
  const progress = follow(shell);
  const sent = new Map<string, number>();
  const step = shell.errIsTerminal ? 1 : 25;
  let done = 0;
  let hasFailed = false;
  const count = ({ digest }: BlobRef, bytes: number): void => {
    done += Math.max(0, bytes - (sent.get(digest) ?? 0));
    sent.set(digest, Math.max(bytes, sent.get(digest) ?? 0));
    const percent = Math.floor((100 * done) / total / step) * step;
    if (total > quietBytes) progress.inform(`pushing ${bundleText(source.index)} (${bytesText(total)}): ${percent} %`);
  };
  async function* read(blob: BlobRef, offset: number): AsyncIterable<Uint8Array> {
    if (blob.digest === source.id) yield source.indexBytes.subarray(offset);
    else yield* inParts(source.readBlob(blob, offset));
  }
  const upload = async (blob: BlobRef): Promise<void> => {
    // Each of the hundreds that are left would wait for the members again.
    if (hasFailed) return;
    const tag = { ...blobTag(blob.digest), temporary: true };
    try {
      await transferArtifact(members, { ...blob, tag, read: (offset) => read(blob, offset), inform: (_, at) => count(blob, at) });
    } catch (error) {
      hasFailed = true;
      // A member that gets wrong bytes blames the upload. No further try helps if they are wrong in the file.
      if (blob.digest !== source.id) for await (const _ of verifiedBlob(source, blob));
      throw error;
    }
    count(blob, blob.bytes);
  };
  await sideBySide(blobs, upload).finally(() => progress.end());
}

const sumBytes = (blobs: readonly BlobRef[]): number => blobs.reduce((sum, { bytes }) => sum + bytes, 0);
