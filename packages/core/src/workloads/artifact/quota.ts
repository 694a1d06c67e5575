/** A tenant's quota of artifacts, which every member stores. */
import { reject, type Rejection } from "../../kernel/command.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import type { Tenant } from "../tenant/events.ts";
import { tenants } from "../tenant/state.ts";
import { artifacts } from "./state.ts";

/**
 * Without a quota of their own, artifacts may be as large as the quota of disk space. They are counted apart from volumes, so that an upload
 * never keeps an instance from being placed.
 */
export const artifactQuotaOf = ({ quota }: Pick<Tenant, "quota">): number | undefined => quota.artifactBytes ?? quota.diskBytes;

/** Content that has several of the tenant's names counts once. */
export const sumArtifactBytes = (world: World, tenant: string): number =>
  world.by(artifacts, "tenant", tenant).reduce((sum, { row }) => sum + row.bytes, 0);

/** Why the tenant may not add this artifact, or null. `unfinishedBytes`: what its other uploads hold on this member. */
export function artifactQuotaRefusal(
  world: World,
  tenant: string,
  { digest, bytes }: { readonly digest: string; readonly bytes: number },
  unfinishedBytes = 0,
): Rejection | null {
  const row = world.get(tenants, tenant)?.row;
  const quotaBytes = row && artifactQuotaOf(row);
  if (quotaBytes === undefined || world.by(artifacts, "tenant", tenant).some(({ id }) => id === digest)) return null;
  const heldBytes = sumArtifactBytes(world, tenant) + unfinishedBytes;
  if (heldBytes + bytes <= quotaBytes) return null;
  const held = `${bytesText(heldBytes)} of ${bytesText(quotaBytes)}`;
  const uploads = unfinishedBytes === 0 ? "" : " with its uploads under way";
  return reject(
    "conflict",
    `an artifact of ${bytesText(bytes)} exceeds the quota of tenant ${tenant}, which holds ${held}${uploads}`,
    `delete some (see: aether artifact list), or ask an operator for: aether tenant set ${tenant} --artifacts SIZE`,
  );
}
