/** The client's side of an upload (docs/internals/workloads.md). */
import type { Copy, UploadRequest } from "@aether/core/internal/workloads/artifact/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";

export interface Transfer extends UploadRequest {
  readonly digest: string;
  /** In parts of at most 1 MiB. */
  readonly read: (offset: number) => AsyncIterable<Uint8Array>;
  readonly inform: (doing: string, done: number) => void;
}

const timeoutMs = 25_000;
/** How long to wait without progress. It includes the time that members need to hash the file, at 20 MB a second. */
const patienceMs = (bytes: number): number => 120_000 + bytes / 20_000;

export type Members = Pick<Connection, "member"> & { readonly context: Pick<Connection["context"], "endpoints"> };

/** Through the first member that can take it. */
export async function transferArtifact(connection: Members, transfer: Transfer): Promise<readonly Copy[]> {
  const failures: Failure[] = [];
  for (const endpoint of connection.context.endpoints) {
    try {
      return await transferTo(connection.member(endpoint), transfer);
    } catch (error) {
      if (!(error instanceof Failure) || !isOfOneMember(error)) throw error;
      failures.push(error);
    }
  }
  const causes = new Set(failures.map(({ message }) => `\n  ${message.replace(/^no member answers: /, "no answer from ")}`));
  const isFull = failures.some(({ reason }) => reason === "too_large");
  const hint = isFull ? "make room there, then run this again" : "run this again to resume it; see: aether cluster status";
  throw new Failure(exit.notReady, `the upload did not finish:${[...causes].join("")}`, hint);
}

/** Whether another member may succeed where this one failed. ECONNRESET counts: it may be a dying member, not a refused certificate. */
const isOfOneMember = ({ code, reason, message }: Failure): boolean =>
  code === exit.notReady || reason === "too_large" || reason === "ambiguous" || message.endsWith(" ECONNRESET");

/** To one member. */
export async function transferTo(api: Api, transfer: Transfer): Promise<readonly Copy[]> {
  const { digest, bytes, tag, proof, inform } = transfer;
  // The first answer counts as progress, even with no bytes copied.
  let mostCopiedBytes = -1;
  let lastProgressAt = 0;
  for (;;) {
    const call = { body: { bytes, tag, proof }, idempotencyKey: digest, timeoutMs };
    const { state, received, copies } = await clientOf(api).artifacts.upload(digest, call);
    if (state === "stored") return copies;
    const copiedBytes = copies.reduce((sum, copy) => sum + copy.received, received);
    if (copiedBytes > mostCopiedBytes) {
      mostCopiedBytes = copiedBytes;
      lastProgressAt = performance.now();
    }
    if (performance.now() - lastProgressAt > patienceMs(bytes))
      throw new Failure(exit.notReady, "the members make no progress", "");
    const copying = copies.filter((copy) => copy.state === "copying" && copy.received < bytes).map((copy) => copy.received);
    if (state === "receiving") await sendParts(api, transfer, received);
    else if (copying.length === 0) inform("verifying", received);
    else inform("replicating", Math.max(...copying));
  }
}

/** Returns early when the member expects another offset, as happens when it also receives the file from elsewhere. */
async function sendParts(api: Api, { digest, bytes, read, inform }: Transfer, from: number): Promise<void> {
  const { append } = clientOf(api).artifacts;
  let offset = from;
  for await (const body of read(from)) {
    if (offset + body.length > bytes) break;
    inform(from === 0 ? "uploading" : "resuming", offset);
    const { received } = await append(digest, {
      query: { offset, bytes },
      body,
      idempotencyKey: digest,
      timeoutMs,
    });
    offset += body.length;
    if (received !== offset) return;
  }
  if (offset !== bytes)
    throw new Failure(exit.failed, "the file's size changed during the upload", "run this again when it is complete");
}
