/** The rules for an agent's receipt about a placement, and for an operator's request to move one. */
import { agents, agentLifecycle } from "../../cluster/agent/state.ts";
import { logSectionIn } from "../../config/log-settings.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject } from "../../kernel/command.ts";
import type { DomainEvent, Identity } from "../../kernel/event.ts";
import { isNewer } from "../../kernel/view.ts";
import type { World } from "../../kernel/world.ts";
import { VolumeFoundEmpty, VolumePathsRecorded, VolumeReleased, VolumeUsed } from "../../storage/volume/events.ts";
import { isKnownEmpty, type Volume, volumes, volumesOf } from "../../storage/volume/state.ts";
import { isPortable, isTiedToNode } from "../spec/lease.ts";
import { volumeIdOf, isPlugged, isReader, isStandalone } from "../spec/storage.ts";
import { hasDataFolder, templateAt, workloads } from "../workload/state.ts";
import { MovePlacement, ReportPlacement } from "./commands.ts";
import { answerTo, withDisks } from "./disks.ts";
import { PlacementDiskReleased, PlacementLinesKept, PlacementMoveRequested, PlacementReported } from "./events.ts";
import { lastLinesLimits } from "./last-lines.ts";
import type { VolumeContent, VolumePaths } from "./report.ts";
import { isActive, placements, runKey, withRebound, type PlacementRow } from "./state.ts";
import { isFinal, type Phase } from "./transitions.ts";
import { isCurrent, peersOf } from "../../storage/drbd/state.ts";
import { isApplicationVolume, placementsOfUsers } from "./volume-users.ts";
import { hasLastingRootDisk, keepsRootDisk } from "./own-files.ts";
import { isMirrored } from "../spec/drivers.ts";
import { contentEvents } from "./volume-watch.ts";

export const placementReportRule = ReportPlacement.decidedBy(
  (world, { id, stamp, state: { paths = [], lastLines = [], volumeContents = [], ...state } }, { actor }) => {
    const row = world.get(placements, id)?.row;
    if (row === undefined || !speaksFor(world, actor, row))
      return reject("forbidden", `agent ${actor.name} has no placement ${id}`);
    if (row.ended !== null) return { events: [] };
    if (!isNewer(stamp, row.report?.stamp)) return reject("stale", `placement ${id} has a newer receipt`);
    const agent = world.get(agents, row.node)?.row;
    const isOnlyBoot = agent?.handover === null && agent.report?.stamp.boot === stamp.boot;
    if (isFinal(state.phase) && !isOnlyBoot && (row.singleton ?? templateOf(world, row)?.singleton) === true)
      return reject("not_ready", `another boot of node ${row.node} may still run ${id}`);
    const derived = [
      ...volumeEvents(world, row, state.phase, volumeContents),
      ...diskEvents(world, id, { ...row, report: { stamp, state } }),
    ];
    const ofPaths = state.phase === "refused" ? [] : pathEvents(world, row, paths);
    return {
      events: [PlacementReported.of(id, { stamp, state }), ...derived, ...ofPaths, ...linesEvents(world, id, row, lastLines)],
    };
  },
);

export const placementRules = [
  placementReportRule,
  MovePlacement.decidedBy((world, { id }) => {
    const row = world.get(placements, id)?.row;
    if (row === undefined || !isActive(row)) return reject("not_found", `no placement ${id} is running`);
    if (!isMovable(world, row))
      return reject("conflict", `${id} cannot move`, "only services without stay, volumes and writable mounts do");
    return { events: row.moving ? [] : [PlacementMoveRequested.of(id, {})] };
  }),
];

export const isMovable = (world: World, row: PlacementRow): boolean =>
  row.workloadType === "service" &&
  row.stay !== true &&
  templateOf(world, row)?.volumes.length === 0 &&
  !hasDataFolder(world, row.workload) &&
  !hasLastingRootDisk(world, row);

export function isTiedByData(world: World, row: PlacementRow): boolean {
  if (hasDataFolder(world, row.workload)) return true;
  const template = (row.exclusive === true ? templateOf(world, row) : undefined) ?? { volumes: [] };
  const onDrbd = volumesOf(
    world,
    row.workload,
    row.slot,
    template.volumes.filter(({ driver }) => isMirrored(driver)),
  );
  if (keepsRootDisk(world, row) && !template.volumes.some(isPortable)) return true;
  const withData = template.volumes.filter((entry) => {
    const volume = world.get(volumes, volumeIdOf(row.workload, row.slot, entry));
    return volume === undefined || !isKnownEmpty(world, volume.row);
  });
  return (
    isTiedToNode({ volumes: withData }) || onDrbd.some((volume) => !peersOf(volume.row).some((copy) => isCurrent(world, copy)))
  );
}

function speaksFor(world: World, actor: Identity, { node, incarnation }: PlacementRow): boolean {
  const agent = world.get(agents, node)?.row;
  return actor.name === node && agent?.incarnation === incarnation && agentLifecycle(agent) === "active";
}

/** With the volumes that are attached to it. */
export function templateOf(world: World, row: PlacementRow) {
  const owner = world.get(workloads, row.workload)?.row;
  const template = owner && templateAt(owner, row.revision);
  return template && withDisks(world, withRebound(template, row), row.disks);
}

/** A volume whose first placement is refused does not tie the instance to that node. */
function volumeEvents(world: World, row: PlacementRow, phase: Phase, contents: readonly VolumeContent[]): readonly DomainEvent[] {
  if (row.exclusive !== true) return [];
  const entries = (templateOf(world, row)?.volumes ?? []).filter((entry) => !isPlugged(entry));
  const mounted = volumesOf(world, row.workload, row.slot, entries);
  const unused = mounted.filter((volume) => !volume.row.used);
  if (phase === "refused")
    return unused
      .filter(({ id, index }) =>
        isApplicationVolume(world, id) ? isOnlyUnrefusedUser(world, id) : index === row.placed.index && !isStandalone(id),
      )
      .map((volume) => releaseEvent(volume, row));
  // A person may have given a new machine the disk of the old one.
  const found = mounted.filter((volume) => volume.row.lost !== undefined && volume.row.lost.index < row.placed.index);
  const used = phase === "running" || phase === "succeeded" ? [...unused, ...found].map(({ id }) => VolumeUsed.of(id, {})) : [];
  return [...used, ...mounted.flatMap((volume) => contentEvents(world, row, volume, contents))];
}

/** The row of a renewed volume stays, because its former node finds there what to do with the earlier data. */
const releaseEvent = ({ id, row }: Volume, { incarnation }: PlacementRow): DomainEvent =>
  row.isWatched === true && row.leftovers.length > 0 ? VolumeFoundEmpty.of(id, { incarnation }) : VolumeReleased.of(id, {});

/** A user that has failed may have written to the volume without ever being reported as running. */
const isOnlyUnrefusedUser = (world: World, volume: string): boolean =>
  placementsOfUsers(world, volume).filter(({ row }) => row.report?.state.phase !== "refused").length === 1;

/** The first paths that are reported for a volume hold for its whole life. A node speaks only for the volumes that its placement writes to. */
function pathEvents(world: World, row: PlacementRow, paths: readonly VolumePaths[]): readonly DomainEvent[] {
  if (paths.length === 0) return [];
  const written = (templateOf(world, row)?.volumes ?? []).filter((entry) => !isReader(entry));
  return volumesOf(world, row.workload, row.slot, written).flatMap(({ id, row: { processPaths } }) => {
    const reported = paths.find(({ volume }) => volume === id);
    if (reported === undefined || processPaths !== undefined) return [];
    return VolumePathsRecorded.of(id, { path: reported.path, folder: reported.folder });
  });
}

/** A crash loop that prints the same each time writes its lines once. */
function linesEvents(world: World, id: string, row: PlacementRow, lines: readonly string[]): readonly DomainEvent[] {
  if (lines.length === 0) return [];
  if (logSectionIn(theCluster(world)?.row.configuration).last_lines === false) return [];
  if (isSameJson(lines, row.lastLines?.lines ?? [])) return [];
  const hasRoom = row.lastLines !== undefined || world.countBy(placements, "lastLines", runKey(row)) < lastLinesLimits.instances;
  return hasRoom ? [PlacementLinesKept.of(id, { lines })] : [];
}

/** Only the answer to its newest order releases a disk. */
const diskEvents = (world: World, id: string, row: PlacementRow): readonly DomainEvent[] =>
  (row.disks ?? []).flatMap((disk): readonly DomainEvent[] => {
    const { volume } = disk;
    const state = answerTo(row, disk)?.state;
    if (disk.unplug !== undefined) return state === "unplugged" ? [PlacementDiskReleased.of(id, { volume })] : [];
    return state === "plugged" && world.get(volumes, volume)?.row.used === false ? [VolumeUsed.of(volume, {})] : [];
  });
