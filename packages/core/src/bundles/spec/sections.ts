/** The top-level keys of a role's spec (docs/reference/role-bundle-spec.md). A kind of component adds its line here. */
import { roleName, roleVersion } from "../format/parse-index.ts";
import { line, optional, whole, type RecordOf } from "../format/shape.ts";
import { aptSources, debs, distribution } from "./apt.ts";

export const specSections = {
  schema_version: whole(1, 2),
  bundle_version: roleVersion,
  role: optional(roleName),
  sequence: optional(whole(1)),
  debian: optional(distribution),
  ubuntu: optional(distribution),
  apt_sources: optional(aptSources, []),
  debs: optional(debs, []),
  templates_dir: optional(line),
};

/** With the keys as they are written. */
export type RoleSpec = RecordOf<typeof specSections>;
