/** A file that the members hold outside the log (docs/internals/workloads.md). */
import type { EventContext, Identity } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { Table, World } from "../../kernel/world.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { machines } from "../../metal/machine/state.ts";
import { services } from "../../delivery/application/state.ts";
import { installProfiles } from "../../metal/objects/state.ts";
import { vmSnapshots } from "../../storage/vm-snapshot/state.ts";
import { workloads } from "../workload/state.ts";
import type { ArtifactEvent, Tag } from "./events.ts";
import { listArtifactsOfSnapshot, listNeededArtifacts } from "./needed.ts";
import { isBlobTag, shortDigest, tagText } from "./names.ts";
import { findSystemUser } from "./system-users.ts";

export interface ArtifactRow {
  readonly bytes: number;
  /** At least one. */
  readonly tags: readonly Tag[];
  /** When it was last uploaded or restored. */
  readonly touched: number;
}

export const artifactsMax = 10_000;
const temporaryMs = 86_400_000;

export const expiryOf = ({ tags, touched }: ArtifactRow): number | null =>
  tags.every(({ temporary }) => temporary) ? touched + temporaryMs : null;

export const artifacts: Table<ArtifactRow, "name" | "tag" | "short" | "tenant"> = {
  name: "artifact",
  indexes: {
    name: ({ tags }) => [...new Set(tags.map(({ name }) => name))],
    tag: ({ tags }) => tags.map(tagText),
    tenant: ({ tags }) => [...new Set(tags.flatMap((tag) => tenantOf(tag) ?? []))],
    short: (_row, id) => [shortDigest(id)],
  },
  due: expiryOf,
};

/** A tenant's people see only its tags, and those without the @TENANT. Nobody sees those of the depot's blobs. */
export function tagsFor(caller: Identity, row: Pick<ArtifactRow, "tags"> | undefined): readonly Tag[] {
  const tenant = tenantOf(caller);
  const tags = (row?.tags ?? []).filter((tag) => !isBlobTag(tag));
  if (tenant === undefined) return tags;
  return tags.flatMap((tag) => (tenantOf(tag) === tenant ? { ...tag, name: tag.name.slice(0, -tenant.length - 1) } : []));
}

/** The workloads, services and queued deployments that need it, also removed ones and by a snapshot. */
export const findUsers = (world: World, digest: string, caller?: Identity): readonly string[] =>
  [
    ...world
      .by(workloads, "artifact", digest)
      .filter(({ id, row }) =>
        [row.spec, ...row.earlier, row.staged?.spec, row.released?.previous].some(
          (each) => each != null && includes(listNeededArtifacts(world, id, row.spec, each.template), digest),
        ),
      )
      .map(({ id, row }) => [id, row.spec.tenant] as const),
    ...world
      .by(vmSnapshots, "artifact", digest)
      .filter(({ row }) => includes(listArtifactsOfSnapshot(row.template), digest))
      .map(({ id, row }) => [id.split(".", 1).join(), row.tenant] as const),
    ...world.by(services, "artifact", digest).map(({ id, row }) => [id, row.tenant] as const),
    ...world.by(deployments, "artifact", digest).map(({ id, row }) => [id, row.release.spec.tenant] as const),
  ].flatMap(([id, tenant]) => (caller === undefined || sees(caller, tenant) ? id : []));

const includes = (files: readonly { readonly digest: string }[], digest: string): boolean =>
  files.some((file) => file.digest === digest);

/** A profile or a machine's plan that installs it, in words. */
export const installedBy = (world: World, digest: string): string | undefined =>
  [
    ...world.by(installProfiles, "artifact", digest).map(({ id }) => `profile ${id}`),
    ...world.by(machines, "artifact", digest).map(({ id }) => `machine ${id}`),
  ][0];

export const isInUse = (world: World, digest: string): boolean =>
  findUsers(world, digest).length > 0 || (installedBy(world, digest) ?? findSystemUser(world, digest)) !== undefined;

export function evolveArtifact(
  row: ArtifactRow | undefined,
  event: ArtifactEvent,
  { at }: EventContext,
): ArtifactRow | undefined {
  const others = (row?.tags ?? []).filter((tag) => tagText(tag) !== tagText(event));
  if (event.type === "ArtifactUntagged") return row === undefined || others.length === 0 ? undefined : { ...row, tags: others };
  const { bytes, name, version, file, temporary, uploaded, by } = event;
  return { bytes, tags: [...others, { name, version, file, temporary, uploaded, by }], touched: at };
}
