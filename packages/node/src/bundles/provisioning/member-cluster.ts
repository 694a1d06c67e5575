/** The cluster as a push on a member sees it. The join token is made in the name of the operator who asked. */
import { randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import { findBundles } from "@aether/core/internal/bundles/catalogue/find";
import { roleBundles } from "@aether/core/internal/bundles/catalogue/state";
import { roleLabel } from "@aether/core/internal/metal/role/names";
import { parseRoleIndex } from "@aether/core/internal/bundles/format/parse-index";
import type { BlobRef } from "@aether/core/internal/bundles/format/role-index";
import { chooseBundleFor } from "@aether/core/internal/bundles/node-role/assignment";
import type { ProvisioningRequest } from "@aether/core/internal/bundles/provisioning/routes";
import { rke2Clusters } from "@aether/core/internal/bundles/rke2/state";
import { tokenIdOf, tokenText } from "@aether/core/internal/cluster/agent-protocol/token";
import { CreateAgentToken, RevokeAgentToken } from "@aether/core/internal/cluster/agent-token/commands";
import type { JoinParameters } from "@aether/core/internal/cluster/agent-token/routes";
import { signerPolicyOf } from "@aether/core/internal/identity/signature/state";
import type { Identity } from "@aether/core/internal/kernel/event";
import { changedProfile, defaultProfile } from "@aether/core/internal/kernel/labels";
import { secretHash } from "../../agent/link/keys.ts";
import { submitAsMember, submitCommand, type OperationDeps } from "../../cluster/gateway/operations.ts";
import type { BundleSource } from "../../host/role-bundle/source.ts";
import { verifiedBlob } from "../../host/role-bundle/verified.ts";
import type { ArtifactService } from "../../workloads/artifacts/service.ts";
import { PushFault } from "../push/fault.ts";
import { tokenMs, type PushCluster } from "../push/push-role.ts";

export interface MemberParts extends OperationDeps {
  readonly artifacts: Pick<ArtifactService, "obtain" | "folder">;
  readonly joinParameters: () => JoinParameters;
}

type Wanted = Pick<ProvisioningRequest, "address" | "role" | "name" | "class" | "pool" | "labels" | "limits">;

export function memberCluster(parts: MemberParts, caller: Identity, wanted: Wanted): PushCluster {
  const { store } = parts;
  return {
    id: parts.joinParameters().clusterId,
    openBundle(node) {
      if (node === undefined) return openBundle(parts, wanted);
      // The name is only what the host says of itself, so no node is labelled by it.
      const hint = `give it the role with: aether node label NODE ${roleLabel}=${wanted.role}`;
      return Promise.reject(new PushFault("rejected", `${wanted.address} is the node ${node} already`, hint));
    },
    readSigners: () => Promise.resolve(signerPolicyOf(store.world)),
    findRke2Cluster: (role) => Promise.resolve(store.world.by(rke2Clusters, "role", role)[0]?.id),
    invite: () => invite(parts, caller, wanted),
    giveRole: () => Promise.reject(new PushFault("rejected", `${wanted.address} is a node already`, "")),
  };
}

/** What the host would pull: so no version that is on trial, or has failed it. */
async function openBundle({ store: { world }, artifacts }: MemberParts, wanted: Wanted): Promise<BundleSource> {
  const found = findBundles(world, wanted.role);
  if ("rejected" in found) throw new PushFault("rejected", found.message, found.hint);
  const chosen = chooseBundleFor(world, wanted.role, changedProfile(defaultProfile, wanted));
  const { id, row } = world.get(roleBundles, chosen ?? "") ?? found[0];
  async function* readBlob({ digest, bytes }: BlobRef, start = 0): AsyncIterable<Uint8Array> {
    // An empty blob is not stored.
    if (bytes === 0) return;
    await artifacts.obtain(digest, bytes);
    yield* createReadStream(artifacts.folder.fileOf(digest), { start });
  }
  const indexBytes = await buffer(verifiedBlob({ readBlob }, { digest: id, bytes: row.indexBytes }));
  const index = parseRoleIndex(indexBytes);
  if (typeof index === "string") throw new PushFault("rejected", `the bundle's index cannot be read: ${index}`, "push it again");
  return { id, index, indexBytes, signatures: row.signatures, readBlob, close: () => Promise.resolve() };
}

async function invite(parts: MemberParts, caller: Identity, wanted: Wanted): ReturnType<PushCluster["invite"]> {
  const { clusterId, pin, addresses } = parts.joinParameters();
  const secret = randomBytes(16).toString("hex");
  const hash = secretHash(secret);
  const id = tokenIdOf(hash);
  const profile = changedProfile(defaultProfile, { ...wanted, labels: { ...wanted.labels, [roleLabel]: wanted.role } });
  const command = CreateAgentToken.unparsed(id, {
    ...profile,
    ...(wanted.name && { name: wanted.name }),
    hash,
    ttlMs: tokenMs,
    uses: 1,
  });
  const written = await submitCommand(parts, { caller, requestKey: null, ifMatch: null }, command);
  if ("rejected" in written) throw new PushFault("rejected", written.message, written.hint);
  return {
    token: tokenText({ clusterId, pin, secret }),
    addresses,
    revoke: () => submitAsMember(parts, RevokeAgentToken.of(id, {})),
  };
}
