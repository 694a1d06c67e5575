import { agents } from "../../cluster/agent/state.ts";
import type { NounView } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { databases } from "../../storage/database/state.ts";
import { scopeOfWorkload } from "../names/view.ts";
import { isolationNeeds } from "./isolation.ts";
import { originOf } from "./origin.ts";
import { templateOf } from "./decide.ts";
import type { Assignment, PlacementView } from "./assignment.ts";
import { chooseBinaryLog } from "./binary-log.ts";
import { ReportPlacement } from "./commands.ts";
import { keptFilesOf, placements, type PlacementRow } from "./state.ts";
import { placementsInView } from "./view-key.ts";
import { workloadsOfVolume } from "./volume-users.ts";

export const placementView: NounView<PlacementRow, PlacementView> = {
  key: placementsInView,
  to: { index: "view" },
  needs: (row) => (row.ended !== null ? 0 : (row.level ?? 0)),
  render: (row, _level, world): PlacementView | undefined => {
    if (world.get(agents, row.node)?.row.incarnation !== row.incarnation) return undefined;
    return renderAssignment(world, row) ?? { wanted: "ended", ...(keptFilesOf(row) && { keepsFiles: true }) };
  },
  // For `binaryLog`. A database's row has the terms of its policy, and so changes with that.
  followsRelated: {
    noun: databases.name,
    listIds: (world, volume) =>
      workloadsOfVolume(world, volume).flatMap((workload) => world.by(placements, "workload", workload).map(({ id }) => id)),
  },
  receipt: ReportPlacement.type,
  sharesEntry: true,
};

/** Undefined when it has ended. */
export function renderAssignment(world: World, row: PlacementRow): Assignment | undefined {
  const { workload, slot, reservation, generation = 1, dueAt = null, tenant = null, vlan = null } = row;
  const { kept = [], leaving = [] } = Object.groupBy(row.disks ?? [], ({ unplug }) =>
    unplug === undefined ? "kept" : "leaving",
  );
  const template = templateOf(world, leaving.length === 0 ? row : { ...row, disks: kept });
  if (row.ended !== null || template === undefined) return undefined;
  const isolation = tenant === null ? [] : isolationNeeds(world, workload, template);
  const unplugs = leaving.map(({ volume, index, unplug }) => ({ volume, index, force: unplug === "force" }));
  const wanted = row.stop === null ? "running" : "stopped";
  const scope = scopeOfWorkload(world, workload);
  const origin = scope === undefined ? undefined : originOf(world, scope, workload, template);
  return {
    wanted,
    workload,
    slot,
    type: row.workloadType,
    generation,
    index: row.placed.index,
    run: row.runOnNode ?? row.run,
    ...(row.secretsChanged && { secretsChanged: row.secretsChanged }),
    ...(row.admission && { admission: row.admission }),
    dueAt,
    tenant,
    ...(scope !== undefined && { scope }),
    ...(origin && { origin }),
    vlan,
    ...(row.nic && { nic: row.nic }),
    ...(row.furtherNics && { furtherNics: row.furtherNics }),
    ...(isolation.length > 0 && { isolation }),
    ...(row.arrival && { arrival: row.arrival }),
    ...(unplugs.length > 0 && { unplugs }),
    ...(row.takesFilesOf && { takesFilesOf: row.takesFilesOf }),
    ...(row.processUser && { userId: row.processUser.id }),
    ...chooseBinaryLog(world, row, template),
    reservation,
    template:
      row.singleton === true
        ? { ...template, singleton: true, ...(row.whenCutOff === "run" && { whenCutOff: "run" }) }
        : template,
  };
}
