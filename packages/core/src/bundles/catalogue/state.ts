/** The depot's catalogue: a row for each role bundle whose index and blobs are artifacts (docs/internals/bundles.md). */
import type { Stored, Table, World } from "../../kernel/world.ts";
import type { CatalogueEvent, RoleBundle } from "./events.ts";
import type { OfferedBundle } from "./names.ts";

/** The keys of `blob` are "ROLE DIGEST", so that a member can admit a download without reading a row. */
export const roleBundles: Table<RoleBundle, "role" | "blob"> = {
  name: "role-bundle",
  indexes: {
    role: ({ role }) => [role],
    blob: ({ role, blobs }, id) => [id, ...blobs].map((digest) => `${role} ${digest}`),
  },
};

export const evolveRoleBundle = (_row: RoleBundle | undefined, event: CatalogueEvent): RoleBundle | undefined =>
  event.type === "RoleBundlePushed" ? event.bundle : undefined;

/** The highest sequence first. */
export const versionsOf = (world: World, role: string): readonly Stored<RoleBundle>[] =>
  world.by(roleBundles, "role", role).toSorted((a, b) => b.row.sequence - a.row.sequence);

export const isBlobOf = (world: World, role: string, digest: string): boolean =>
  world.countBy(roleBundles, "blob", `${role} ${digest}`) > 0;

export function offerOf(world: World, id: string): Omit<OfferedBundle, "id"> | undefined {
  const row = world.get(roleBundles, id)?.row;
  return row && { role: row.role, version: row.version, indexBytes: row.indexBytes, signatures: row.signatures };
}
