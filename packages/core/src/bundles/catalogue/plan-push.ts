/** Whether the depot takes a bundle, and what it lacks of it. A push asks before it sends a blob, and its command asks again. */
import { hash } from "node:crypto";
import { signerPolicyOf } from "../../identity/signature/state.ts";
import { checkSignature } from "../../identity/signature/trust.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { shortDigest } from "../../workloads/artifact/names.ts";
import { artifacts, artifactsMax } from "../../workloads/artifact/state.ts";
import { parseRoleIndex } from "../format/parse-index.ts";
import { listBlobs, type BlobRef, type RoleIndex } from "../format/role-index.ts";
import { type RoleBundle } from "./events.ts";
import { depotLimits } from "./names.ts";
import { bundleText } from "../../maintenance/rollout/bundle-text.ts";
import { roleBundles, versionsOf } from "./state.ts";

export interface PushPlan {
  readonly id: string;
  readonly bundle: Omit<RoleBundle, "pushed" | "by">;
  /** Of the index and the blobs, those that are no artifacts yet. */
  readonly missing: readonly BlobRef[];
}

const namespace = "aether-bundle";

export function planPush(world: World, text: string, given: readonly string[], now: number): PushPlan | Rejection {
  const indexBytes = Buffer.from(text);
  const id = `sha256:${hash("sha256", indexBytes)}`;
  const index = parseRoleIndex(indexBytes);
  if (typeof index === "string")
    return reject("invalid", `this is no index of a role bundle: ${index}`, "see: aether bundle verify FILE --signers FILE");
  const signatures = chooseSignatures(
    world,
    index,
    indexBytes,
    [...given, ...(world.get(roleBundles, id)?.row.signatures ?? [])],
    now,
  );
  if ("rejected" in signatures) return signatures;
  const blobs = listBlobs(index);
  const all = [{ digest: id, bytes: indexBytes.length }, ...blobs];
  const missing = all.filter(({ digest, bytes }) => bytes > 0 && world.get(artifacts, digest)?.row.bytes !== bytes);
  const { role, version, sequence, requires, components } = index;
  const bundle = {
    role,
    version,
    indexBytes: indexBytes.length,
    signatures,
    sequence,
    platform: `${requires.os.id} ${requires.os.codename} ${requires.architecture}`,
    components: components.map(({ kind }) => kind),
    // An artifact cannot be empty, and nobody needs to fetch an empty blob.
    blobs: blobs.flatMap(({ digest, bytes }) => (bytes > 0 ? digest : [])),
    bytes: blobs.reduce((sum, { bytes }) => sum + bytes, 0),
  };
  return sequenceRefusal(world, id, index) ?? limitRefusal(world, id, blobs.length, missing.length) ?? { id, bundle, missing };
}

/** Hosts refuse a second bundle with the sequence of the one that they have, so the depot holds only one. */
export function sequenceRefusal(
  world: World,
  id: string,
  { role, sequence }: Pick<RoleIndex, "role" | "sequence">,
): Rejection | null {
  const rival = versionsOf(world, role).find((other) => other.id !== id && other.row.sequence === sequence);
  if (rival === undefined) return null;
  const message = `${bundleText(rival.row)} (${shortDigest(rival.id)}) has the sequence ${sequence} too, and other content`;
  return reject("conflict", message, "build it with a higher sequence");
}

/** One signature for each signer's key, in a fixed order. Each agent that is offered the bundle gets them all, so no others are kept. */
function chooseSignatures(world: World, index: RoleIndex, bytes: Uint8Array, all: readonly string[], now: number) {
  const policy = signerPolicyOf(world);
  if (policy === null)
    return reject(
      "conflict",
      "the cluster has no signers, so no node could verify a role bundle",
      "name the keys that may sign: aether cluster signer set FILE",
    );
  const byKey = new Map<string, string>();
  const faults = new Set<string>();
  for (const text of all) {
    const signer = checkSignature(policy, namespace, bytes, text, now);
    if (typeof signer === "string") faults.add(signer);
    else byKey.set(signer.key, text);
  }
  if (byKey.size >= Math.max(1, policy.threshold)) return [...byKey.values()].slice(0, depotLimits.signatures).toSorted();
  const why = faults.size === 0 ? "" : ` (${[...faults].slice(0, 3).join("; ")})`;
  return reject(
    "conflict",
    `${bundleText(index)} has ${byKey.size} of the ${policy.threshold} signatures that the cluster's signers must give${why}`,
    "add one: aether bundle sign FILE --key KEY",
  );
}

function limitRefusal(world: World, id: string, blobs: number, missing: number): Rejection | null {
  if (blobs > depotLimits.blobs)
    return reject("too_large", `it has ${blobs} blobs, and the depot takes ${depotLimits.blobs}`, "pack small files into one");
  const hint = "remove old versions; see: aether bundle list";
  if (world.get(roleBundles, id) === undefined && world.count(roleBundles) >= depotLimits.bundles)
    return reject("conflict", `the depot holds at most ${depotLimits.bundles} role bundles`, hint);
  return world.count(artifacts) + missing > artifactsMax
    ? reject("conflict", `with its ${missing} new blobs the cluster would have more than ${artifactsMax} artifacts`, hint)
    : null;
}
