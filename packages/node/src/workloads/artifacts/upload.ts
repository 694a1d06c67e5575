/**
 * The member's side of an upload. The client repeats `advanceUpload`, and sends parts while the state is "receiving". The state is then
 * "copying" until a quorum of members holds the bytes, and "stored" once the name (the tag) is committed.
 */
import { TagArtifact } from "@aether/core/internal/workloads/artifact/commands";
import { tagRefusal } from "@aether/core/internal/workloads/artifact/decide";
import { noArtifact } from "@aether/core/internal/workloads/artifact/find";
import type { Copy, Upload, UploadRequest } from "@aether/core/internal/workloads/artifact/routes";
import { artifacts } from "@aether/core/internal/workloads/artifact/state";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { qualified, tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { World } from "@aether/core/internal/kernel/world";
import { holderOfNumber } from "@aether/core/internal/cluster/member/state";
import type { EventStore } from "@aether/store/internal/types";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { DigestMismatch, NoRoom } from "../../agent/workloads/artifacts/folder.ts";
import { readPoint, submitAsMember } from "../../cluster/gateway/operations.ts";
import type { ArtifactService } from "./service.ts";
import { scopeOfCaller } from "@aether/core/internal/identity/scope/rights";
import type { AccessScope } from "@aether/core/internal/kernel/access-rights";
import { ownsArtifactName, uploadNameOf } from "@aether/core/internal/workloads/scope/ownership";
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import { uploadQuotaRefusal } from "@aether/core/internal/sources/scope/quotas";

/** Takes an upload as far as it can go now. */
export async function advanceUpload(
  service: ArtifactService,
  digest: string,
  given: UploadRequest,
  caller: Identity,
): Promise<Upload | Rejection> {
  const { parts, folder } = service;
  const { bytes, tag, proof } = given;
  const tenant = tenantOf(caller);
  const namedTenant = tag && tenantOf(tag);
  const namesOtherTenant = namedTenant !== undefined && namedTenant !== tenant;
  if (tenant !== undefined && (tag === undefined || namesOtherTenant))
    return reject("forbidden", `you may upload only under a name of tenant ${tenant}`, "give a name without @");
  const at = await readPoint(parts, "linearizable");
  if (typeof at !== "number") return at;
  const scope = scopeOfCaller(parts.store.world, caller);
  const named = tag === undefined ? given : { bytes, tag: { ...tag, name: qualified(tag.name, tenant) } };
  const request = scope === undefined ? named : withinScope(scope, digest, named);
  if ("rejected" in request) return request;
  const refusal =
    uploadRefusal(parts.store.world, digest, request) ??
    (scope === undefined ? null : uploadQuotaRefusal(parts.store.world, scope, digest));
  if (refusal !== null) return refusal;
  try {
    const isUploaded = await service.isUploaded(digest, bytes);
    if (isUploaded !== true) {
      const received = await folder.received(digest);
      if (isUploaded === false) await folder.expectRoom(bytes - received, reservesFor(scope));
      return { state: isUploaded === false ? "receiving" : "copying", received, copies: [] };
    }
    if ((await folder.sizeOf(digest)) !== bytes)
      return reject("invalid", `the content of this digest does not have ${bytes} bytes`);
    // The bytes may be here from somebody else's upload. So a tenant must prove that it has the content, and does not merely know the
    // digest. So must somebody with a scope.
    const prover = scope === undefined ? tenant : caller.name;
    if (prover !== undefined) {
      const expected = await service.proofOf(digest, prover);
      if (expected === undefined) return { state: "copying", received: bytes, copies: [] };
      if (proof !== expected)
        return reject("forbidden", "the proof does not match the content", "aether artifact upload FILE sends it");
    }
  } catch (error) {
    return diskRefusal(parts.node, error);
  }
  return record(service, digest, request, caller);
}

/** Somebody with a scope leaves the disk's reserve twice, so that operators can still upload. */
const reservesFor = (scope: AccessScope | undefined): number => (scope === undefined ? 1 : 2);

function withinScope(scope: AccessScope, digest: string, { bytes, tag }: UploadRequest): UploadRequest | Rejection {
  if (tag?.temporary === true) return { bytes, tag: { ...tag, name: uploadNameOf(scope), version: shortDigest(digest) } };
  if (tag !== undefined && ownsArtifactName(scope, tag.name)) return { bytes, tag };
  return reject("forbidden", "you may upload only under the name of one of your applications", "add --name APPLICATION");
}

/** Takes the part if it is the next one. Either way the answer says where to go on. */
export async function appendPart(
  { folder, parts }: ArtifactService,
  { digest, bytes, offset }: { readonly digest: string; readonly bytes: number; readonly offset: number },
  part: Uint8Array,
  scope?: AccessScope,
): Promise<Pick<Upload, "received"> | Rejection> {
  const append = async (): Promise<void> => {
    const isNext = (await folder.received(digest)) === offset && (await folder.sizeOf(digest)) === undefined;
    if (!isNext) return;
    if (scope !== undefined) await folder.expectRoom(bytes - offset, reservesFor(scope));
    await folder.append(digest, part, bytes - offset);
  };
  try {
    if (!folder.isBusy(digest)) await folder.exclusive(digest, append);
    return { received: await folder.received(digest) };
  } catch (error) {
    return diskRefusal(parts.node, error);
  }
}

function uploadRefusal(world: World, digest: string, { tag, bytes }: UploadRequest): Rejection | null {
  if (tag !== undefined) return tagRefusal(world, digest, tag, bytes);
  return world.get(artifacts, digest) === undefined ? noArtifact(digest) : null;
}

/** Has all members fetch the artifact, and commits its tag once a quorum holds it. */
async function record(
  service: ArtifactService,
  digest: string,
  { bytes, tag }: UploadRequest,
  caller: Identity,
): Promise<Upload | Rejection> {
  const { store, clock } = service.parts;
  // The rule refuses a `heldAt` that is too far behind the log's time. That time stands still while it is ahead of the clock, so the later
  // of the two counts.
  const heldAt = Math.floor(Math.max(clock(), store.moment().at));
  const copies = await service.holdEverywhere(digest, bytes);
  if (!isQuorum(store, copies, ["held", "copying"])) {
    const causes = copies.flatMap((copy) => (copy.why === undefined ? [] : [`\n  ${copy.node}: ${copy.why}`]));
    const hint = "start these members or make room there, then run this again";
    return reject("quorum_at_risk", `the artifact was not stored, because too few members can hold it:${causes.join("")}`, hint);
  }
  if (!isQuorum(store, copies, ["held"])) return { state: "copying", received: bytes, copies };
  if (tag !== undefined) {
    const command = TagArtifact.of(digest, { bytes, tag, heldAt, by: `${caller.role}:${caller.name}` });
    const written = await submitAsMember(service.parts, command);
    if ("rejected" in written) return written;
    service.tenantUploads.finish(tenantOf(tag) ?? "", digest);
  }
  return { state: "stored", received: bytes, copies };
}

/**
 * Whether a majority of the voters has a copy in one of these states. During a joint change of members, so must a majority of the outgoing
 * ones.
 */
function isQuorum({ world, membership }: EventStore, copies: readonly Copy[], states: readonly Copy["state"][]): boolean {
  const counts = (member: number): boolean =>
    copies.some(({ node, state }) => node === holderOfNumber(world, member)?.name && states.includes(state));
  const isMajority = (voters: readonly number[]): boolean => 2 * voters.filter(counts).length > voters.length;
  return isMajority(membership.voters) && (membership.outgoing.length === 0 || isMajority(membership.outgoing));
}

function diskRefusal(node: string, error: unknown): Rejection {
  const message = `${node}: ${errorText(error)}`;
  if (error instanceof DigestMismatch)
    return reject("conflict", message, "the file changed or was damaged during the upload: run this again");
  return reject(error instanceof NoRoom ? "too_large" : "not_ready", message, "upload through another member");
}
