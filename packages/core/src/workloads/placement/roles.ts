/** The roles that an instance claims, as its own node has checked them. The nodes of its callers make their own checks. */
import { primaryRole } from "../spec/roles.ts";
import type { PlacementRow } from "./state.ts";

/** A node checks only an instance that runs, so the roles in any other report are stale. */
export function reportedRoles({ ended, report }: PlacementRow): readonly string[] {
  return ended === null && report?.state.phase === "running" ? (report.state.roles ?? []) : [];
}

export const holdsPrimaryRole = (row: PlacementRow): boolean => reportedRoles(row).includes(primaryRole);

/** The field of an answer in JSON. */
export function rolesField(row: PlacementRow): { readonly roles?: readonly string[] } {
  const roles = reportedRoles(row);
  return roles.length === 0 ? {} : { roles };
}
