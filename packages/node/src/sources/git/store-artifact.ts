/** Stores a file of the leader as an artifact, by the steps of an upload, so that a quorum holds it before anything names it. */
import { stat } from "node:fs/promises";
import { basename } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Identity } from "@aether/core/internal/kernel/event";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import { shortDigest, tagOfFile } from "@aether/core/internal/workloads/artifact/names";
import { partsOfFile, proofOfFile } from "../../agent/workloads/artifacts/folder.ts";
import { InputFault } from "../../base/process/input-fault.ts";
import type { ArtifactService } from "../../workloads/artifacts/service.ts";
import { advanceUpload, appendPart } from "../../workloads/artifacts/upload.ts";

const withinMs = 600_000;

/** Its tag is temporary, as for a local file of `aether apply`. Throws an InputFault. */
export async function storeArtifact(
  service: ArtifactService,
  path: string,
  digest: string,
  actor: Identity,
  signal: AbortSignal,
): Promise<void> {
  const file = basename(path);
  const { size: bytes } = await stat(path);
  const tenant = tenantOf(actor);
  const tag = { name: tagOfFile(file).name, version: shortDigest(digest), file, temporary: true };
  const request = { bytes, tag, ...(tenant !== undefined && { proof: await proofOfFile(path, tenant, signal) }) };
  const refuse = (why: string) =>
    new InputFault(`cannot store ${file}: ${why}`, "the commit is tried again; see: aether artifact list");
  for (const end = performance.now() + withinMs; performance.now() < end; await sleep(20, undefined, { signal })) {
    const upload = await advanceUpload(service, digest, request, actor);
    if ("rejected" in upload) throw refuse(upload.message);
    if (upload.state === "stored") return;
    if (upload.state === "copying") continue;
    let offset = upload.received;
    for await (const part of partsOfFile(path, offset)) {
      signal.throwIfAborted();
      const taken = await appendPart(service, { digest, bytes, offset }, part);
      if ("rejected" in taken) throw refuse(taken.message);
      if (taken.received !== (offset += part.length)) break;
    }
  }
  throw refuse(`too few members have it after ${withinMs / 60_000} minutes`);
}
