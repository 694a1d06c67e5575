/**
 * The rules of the catalogue. Invariant: each blob of a row is an artifact with a lasting blob tag, and no other artifact has such a tag.
 * An upload gives a temporary one, so the blobs of a push that was given up expire.
 */
import { actorRefusal } from "../../cluster/cluster/access.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { rollouts } from "../../maintenance/rollout/state.ts";
import { hostDeployments } from "../../metal/objects/state.ts";
import { ArtifactTagged, ArtifactUntagged } from "../../workloads/artifact/events.ts";
import { blobTag, isBlobTag } from "../../workloads/artifact/names.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import { PushRoleBundle, RemoveRoleBundle } from "./commands.ts";
import { RoleBundlePushed, RoleBundleRemoved } from "./events.ts";
import { noBundle } from "./find.ts";
import { bundleText } from "../../maintenance/rollout/bundle-text.ts";
import { planPush } from "./plan-push.ts";
import { roleBundles } from "./state.ts";

export const catalogueRules = [
  PushRoleBundle.decidedBy((world, { id, index, signatures }, context) => {
    const plan = actorRefusal(world, context) ?? planPush(world, index, signatures, context.at);
    if ("rejected" in plan) return plan;
    if (plan.id !== id) return reject("invalid", `the digest of this index is ${plan.id}`);
    if (plan.missing.length > 0)
      return reject(
        "conflict",
        `the members lack ${plan.missing.length} of its blobs`,
        "run this again: aether bundle push FILE",
      );
    const uploaded = context.at;
    const by = `${context.actor.role}:${context.actor.name}`;
    const kept = [id, ...plan.bundle.blobs].flatMap((digest) => {
      const { tags = [], bytes = 0 } = world.get(artifacts, digest)?.row ?? {};
      const isKept = tags.some((tag) => isBlobTag(tag) && !tag.temporary);
      return isKept ? [] : ArtifactTagged.of(digest, { ...blobTag(digest), temporary: false, uploaded, by: "depot", bytes });
    });
    if (isSameJson(world.get(roleBundles, id)?.row.signatures, plan.bundle.signatures)) return { events: kept };
    return { events: [...kept, RoleBundlePushed.of(id, { bundle: { ...plan.bundle, pushed: uploaded, by } })] };
  }),
  RemoveRoleBundle.decidedBy((world, { id }, context) => {
    const row = world.get(roleBundles, id)?.row;
    if (row === undefined) return noBundle(id);
    const refusal = actorRefusal(world, context) ?? useRefusal(world, id, bundleText(row));
    if (refusal !== null) return refusal;
    const shared = new Set(
      [...world.all(roleBundles)].flatMap((other) => (other.id === id ? [] : [other.id, ...other.row.blobs])),
    );
    const freed = [id, ...row.blobs].flatMap((digest) => (shared.has(digest) ? [] : (world.get(artifacts, digest) ?? [])));
    const events = freed.map(({ id: digest }) =>
      ArtifactUntagged.of(digest, { name: blobTag(digest).name, version: blobTag(digest).version }),
    );
    const freedBytes = freed.reduce((sum, blob) => sum + (blob.row.tags.length === 1 ? blob.row.bytes : 0), 0);
    return {
      events: [RoleBundleRemoved.of(id, {}), ...events],
      answer: { id, role: row.role, version: row.version, freedBytes },
    };
  }),
];

/** A node that runs a bundle, or keeps it as its way back, has its blobs. One that is to get it needs the depot. */
function useRefusal(world: World, id: string, name: string): Rejection | null {
  const [deployment] = world.by(hostDeployments, "artifact", id);
  if (deployment !== undefined)
    return reject(
      "conflict",
      `${name} is the system of host-deployment ${deployment.id}`,
      "change that first: aether apply FILE",
    );
  const [rollout] = world.by(rollouts, "artifact", id);
  return rollout === undefined
    ? null
    : reject("conflict", `${name} is part of the rollout of ${rollout.id}`, `see: aether rollout status ${rollout.id}`);
}
