import type { NounView } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import type { Assignment } from "../../workloads/placement/assignment.ts";
import { newPlacement } from "../../workloads/placement/state.ts";
import { renderAssignment } from "../../workloads/placement/view.ts";
import { ReportMigration } from "./commands.ts";
import type { MigrationSide, MigrationView } from "./protocol.ts";
import { isOpen, keepsCopy, type MigrationRow, type Party } from "./state.ts";
import { migrationsInView } from "./view-key.ts";

/** It leaves out the progress, so that a receipt with nothing else changes no view. */
export const migrationView: NounView<MigrationRow, MigrationView> = {
  key: migrationsInView,
  to: { index: "view" },
  render(row, _level, world): MigrationView {
    const { phase, machine, volumes, limits } = row;
    const assignment = isOpen(row) ? incomingAssignment(world, row) : null;
    const sides = { source: sideOf(row.source), target: sideOf(row.target) };
    return { phase, ...sides, assignment, machine, volumes, limits, ...(keepsCopy(row) && { keepsCopy: true }) };
  },
  receipt: ReportMigration.type,
};

const sideOf = ({ node, key, placement, report }: Party): MigrationSide => ({
  node,
  key,
  placement,
  facts: report?.facts ?? null,
});

const incomingAssignment = (world: World, { target, placement, begun }: MigrationRow): Assignment | null =>
  renderAssignment(world, newPlacement(target.placement, placement, begun)) ?? null;
