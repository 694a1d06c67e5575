/** The rules of artifacts. An artifact's id is the digest of its bytes. It has tags, each NAME:VERSION, and is gone with its last tag. */
import { pinnedBy } from "../../metal/objects/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { artifactQuotaRefusal } from "./quota.ts";
import { tenants } from "../tenant/state.ts";
import { nameOfWorkload } from "../names/resolve.ts";
import { DeleteArtifact, ExpireArtifact, TagArtifact } from "./commands.ts";
import { ArtifactTagged, ArtifactUntagged, type NewTag, type Tag } from "./events.ts";
import { noArtifact } from "./find.ts";
import { isBlobTag, shortDigest, tagText } from "./names.ts";
import { artifacts, artifactsMax, expiryOf, installedBy, isInUse, tagsFor, findUsers } from "./state.ts";
import { findSystemUser } from "./system-users.ts";

const tagsMax = 100;
const tenantTagsMax = 500;
/** For how long a member's word that a quorum held the bytes is accepted. Members keep bytes that have no row for much longer. */
export const heldMs = 60_000;

export const artifactRules = [
  TagArtifact.decidedBy((world, { id, bytes, tag, by, heldAt }, { at }) => {
    if (at - heldAt > heldMs) return reject("deadline", "the upload was not recorded in time", "run this again");
    const refusal = tagRefusal(world, id, tag, bytes);
    if (refusal !== null) return refusal;
    const hasLastingTag =
      world.get(artifacts, id)?.row.tags.some((old) => !old.temporary && tagText(old) === tagText(tag)) === true;
    // A file without a version of its own becomes the newest of its name again.
    if (hasLastingTag && (tag.temporary || tag.version !== shortDigest(id))) return { events: [] };
    return { events: [ArtifactTagged.of(id, { ...tag, uploaded: at, by, bytes })] };
  }),
  DeleteArtifact.decidedBy((world, { id, tag }, { actor }) => {
    const shown = (tags: readonly Tag[]): readonly string[] => tagsFor(actor, { tags }).map(tagText);
    const all = world.get(artifacts, id)?.row.tags ?? [];
    // Of the tags that the caller may see, the named one is deleted, or all if none is named.
    const deleted = all.filter((one) => shown([one]).some((text) => tag === undefined || text === tag));
    if (deleted.length === 0) return noArtifact(tag ?? id);
    const left = all.filter((one) => !deleted.includes(one));
    const [user, ...more] = findUsers(world, id, actor);
    if (shown(left).length === 0 && user !== undefined)
      return reject(
        "conflict",
        `artifact ${tag ?? shortDigest(id)} is used by workload ${user}${more.length > 0 ? ` and ${more.length} more` : ""}`,
        `run it with another artifact, or: aether workload remove ${nameOfWorkload(world, user)} --purge`,
      );
    // An image that a fleet file names must keep a lasting tag that belongs to no tenant.
    const keepsClusterTag = left.some((one) => !one.temporary && !isBlobTag(one) && tenantOf(one) === undefined);
    const [pinning] = keepsClusterTag || tenantOf(actor) !== undefined ? [] : pinnedBy(world, id);
    if (pinning !== undefined)
      return reject(
        "conflict",
        `artifact ${tag ?? shortDigest(id)} is the system of ${pinning}`,
        "change that first: aether apply FILE",
      );
    const system = tenantOf(actor) === undefined && left.length === 0 ? installedBy(world, id) : undefined;
    if (system !== undefined)
      return reject(
        "conflict",
        `artifact ${tag ?? shortDigest(id)} is the system of ${system}`,
        "give the profile another system first",
      );
    const host = tenantOf(actor) === undefined && left.length === 0 ? findSystemUser(world, id) : undefined;
    if (host !== undefined)
      return reject(
        "conflict",
        `artifact ${tag ?? shortDigest(id)} is the system of ${host}`,
        "it can go when no node runs it, keeps it for a rollback or is pinned to it; see: aether rollout status",
      );
    if (left.length === 0 && isInUse(world, id))
      return reject(
        "conflict",
        `artifact ${tag ?? shortDigest(id)} is used outside of your tenant`,
        "ask an operator of the cluster",
      );
    return { events: untagged(id, deleted), answer: { digest: id, deleted: shown(deleted), left: shown(left) } };
  }),
  ExpireArtifact.decidedBy((world, { id }, { at }) => {
    const row = world.get(artifacts, id)?.row;
    const isOver = row !== undefined && at >= (expiryOf(row) ?? Infinity) && !isInUse(world, id);
    return { events: isOver ? untagged(id, row.tags) : [] };
  }),
];

/** Why these bytes cannot have this tag, or null. An upload asks before it sends them. */
export function tagRefusal(world: World, digest: string, tag: NewTag, bytes: number): Rejection | null {
  const [owner] = world.by(artifacts, "tag", tagText(tag));
  if (owner?.id === digest) return null;
  if (owner !== undefined)
    return reject(
      "conflict",
      `${tagText(tag)} exists with other content (${shortDigest(owner.id)}), and a version never changes`,
      "choose another one with --version",
    );
  const row = world.get(artifacts, digest)?.row;
  const tenant = tenantOf(tag);
  if (tenant !== undefined) {
    if (world.get(tenants, tenant) === undefined)
      return reject("not_found", `there is no tenant ${tenant}`, "see: aether tenant list");
    const excess = artifactQuotaRefusal(world, tenant, { digest, bytes });
    if (excess !== null) return excess;
    const tenantTags = world
      .by(artifacts, "tenant", tenant)
      .flatMap((each) => each.row.tags.filter((one) => tenantOf(one) === tenant));
    if (tenantTags.length >= tenantTagsMax)
      return reject(
        "conflict",
        `a tenant has at most ${tenantTagsMax} versions of artifacts`,
        "delete some; see: aether artifact list",
      );
  }
  if (row === undefined ? world.count(artifacts) < artifactsMax : row.tags.length < tagsMax) return null;
  const limit =
    row === undefined ? `a cluster has at most ${artifactsMax} artifacts` : `the same content has at most ${tagsMax} versions`;
  return reject("conflict", limit, "delete some; see: aether artifact list");
}

export const untagged = (id: string, tags: readonly Tag[]) =>
  tags.map(({ name, version }) => ArtifactUntagged.of(id, { name, version }));
