/** A placement: one assignment of an instance to a node. Until it has ended it holds its reservation. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Stamp } from "../../kernel/view.ts";
import type { Stored, Table } from "../../kernel/world.ts";
import type { Nic } from "../network/nic.ts";
import type { Assignment } from "./assignment.ts";
import type { Admission, PlacementDiskOrdered, PlacementEvent, PlacementMade, PlacementReported, StopReason } from "./events.ts";
import type { PlacementReport } from "./report.ts";
import { isFinal, livePhases, type finalPhases } from "./transitions.ts";
import type { Template } from "../spec/spec.ts";
import { volumeIdOf, withStorage } from "../spec/storage.ts";
import { levelWithDisks } from "../../old-data/disk-level.ts";
import { isOnCloudDisk } from "../spec/drivers.ts";

type Made = Omit<typeof PlacementMade.Type, "type" | "v" | "id">;

export interface PlacementRow extends Made {
  readonly workload: string;
  readonly slot: string;
  readonly placed: { readonly index: number; readonly at: number };
  /** Why it was ordered to stop, or null. */
  readonly stop: StopReason | null;
  readonly stopRequested?: true;
  readonly secretsChanged?: NonNullable<Assignment["secretsChanged"]>;
  /** A stored row may have it. Nothing reads it. */
  readonly preload?: object;
  readonly admission?: Admission;
  /** Of one that was carried over: the number by which its node knows the present run. A new number would restart it. */
  readonly runOnNode?: number;
  /** A move was requested, so its instance is to be auctioned among the other nodes. */
  readonly moving: boolean;
  /** It has finished, and its instance is to run again. */
  readonly retired: boolean;
  readonly filesReleased?: true;
  /** It may still run, but on data that is not its volumes' any more. Level 9. */
  readonly hasLeftVolumes?: true;
  readonly migratedTo?: string;
  readonly migrationFault?: { readonly why: string; readonly failures: number; readonly index: number; readonly at: number };
  readonly report: { readonly stamp: Stamp; readonly state: PlacementReport } | null;
  /** How its log ended at its latest failure, which was in the run `run`. */
  readonly lastLines?: { readonly run: number; readonly lines: readonly string[] };
  readonly ended: (typeof finalPhases)[number] | "abandoned" | "fenced" | null;
  /** When its phase last changed. */
  readonly since: number;
}
export type Placement = Stored<PlacementRow>;

/** It is wanted running. */
export const isActive = ({ ended, stop }: PlacementRow): boolean => ended === null && stop === null;

export function hasRun({ arrival, report }: PlacementRow): boolean {
  if (arrival !== undefined) return true;
  return report !== null && (report.state.exit !== null || ["running", "restarting", "stopping"].includes(report.state.phase));
}

/** The own files that its node has for the instance, or will have when the placement ends. */
export const keptFilesOf = ({ report, filesReleased }: PlacementRow): PlacementReport["ownFiles"] =>
  filesReleased === true ? undefined : report?.state.ownFiles;

/** Whether a fence's proof would end it. It does not end a daemon's or one that stays, since those start again when their node does. */
export const endsByFence = ({ ended, workloadType, stay }: PlacementRow): boolean =>
  ended === null && workloadType !== "daemon" && stay !== true;

/** A host starts such a singleton whenever it boots, also without a link. So a proof that the host is off does not free it. */
export const returnsAtBoot = ({ singleton, stay, workloadType }: PlacementRow): boolean =>
  singleton === true && stay === true && workloadType !== "daemon";

/** Of a placement that has not ended. `pending`: its node has not reported yet. `unhealthy`: it runs, and fails its check. */
export const liveStates = ["pending", ...livePhases, "unhealthy"] as const;

function placementState({ report }: PlacementRow): string {
  if (report === null) return "pending";
  return report.state.phase === "running" && report.state.health === "unhealthy" ? "unhealthy" : report.state.phase;
}

export const runKey = ({ workload, revision, run }: PlacementRow): string => `${workload}/${revision}/${run}`;

export const hostKey = (node: string, incarnation: number): string => `${node}/${incarnation}`;

/** The attached volumes that its machine may have open. The report counts too, since a recovery can lose an order. */
function openDisksOf({ disks = [], report }: PlacementRow): readonly string[] {
  const reported = report?.state.disks ?? [];
  // This runs at each change of each placement, and few of them have disks.
  if (disks.length + reported.length === 0) return [];
  return [...new Set([...disks, ...reported.filter(({ state }) => state !== "unplugged")].map(({ volume }) => volume))];
}

const hasOpenNics = (row: PlacementRow): boolean => row.ended === null && (row.nic ?? row.furtherNics) !== undefined;

/** All its bridged NICs. */
export const nicsOf = ({ nic, furtherNics = [] }: Pick<PlacementRow, "nic" | "furtherNics">): readonly Nic[] =>
  nic === undefined ? furtherNics : [nic, ...furtherNics];

/** The user id of its process, unless that is another workload's. */
export const ownUserIdOf = ({ processUser }: PlacementRow): number | undefined =>
  processUser?.isBorrowed === true ? undefined : processUser?.id;

type PlacementIndex =
  | "workload"
  | "instance"
  | "view"
  | "node"
  | "exclusive"
  | "port"
  | "nic"
  | "lastAddress"
  | "disk"
  | "network"
  | "preempted"
  | "tenant"
  | "movable"
  | "singleton"
  | "staying"
  | "lastLines"
  | "ownFiles"
  | "userId"
  | "state";

/** `view` finds all of a node's placements, and `node` only those that have not ended. `instance` has only the exclusive ones. */
export const placements: Table<PlacementRow, PlacementIndex> = {
  name: "placement",
  indexes: {
    workload: (row) => [row.workload],
    instance: (row) => (row.exclusive === true ? [`${row.workload}.${row.slot}`] : []),
    view: (row) => [row.node],
    node: (row) => (row.ended === null ? [row.node] : []),
    preempted: (row) => (row.ended === null && row.stop === "preempted" ? [row.node] : []),
    exclusive: (row) => (row.ended === null && row.exclusive === true && row.workloadType !== "daemon" ? [row.node] : []),
    port: ({ ended, node, ports = [] }) => (ended === null ? ports.map((port) => `${node}:${port}`) : []),
    nic: (row) =>
      hasOpenNics(row) ? nicsOf(row).flatMap((nic) => [nic.mac, nic.address ?? nic.found?.address ?? []].flat()) : [],
    lastAddress: ({ ended, nic }) => (ended !== null && nic?.found !== undefined ? [nic.found.address] : []),
    disk: (row) => (row.ended === null ? openDisksOf(row) : []),
    network: (row) => (hasOpenNics(row) ? [...new Set(nicsOf(row).map(({ network }) => network))] : []),
    tenant: (row) => (row.tenant !== undefined && isActive(row) ? [row.tenant] : []),
    movable: (row) => (endsByFence(row) ? [hostKey(row.node, row.incarnation)] : []),
    singleton: (row) => (endsByFence(row) && row.singleton === true ? [hostKey(row.node, row.incarnation)] : []),
    staying: (row) => (row.stay === true && isActive(row) ? [row.node] : []),
    lastLines: (row) => (row.lastLines === undefined ? [] : [runKey(row)]),
    ownFiles: (row) => (keptFilesOf(row) === "root-disk" ? ["root-disk"] : []),
    userId(row) {
      const id = ownUserIdOf(row);
      return id === undefined ? [] : [String(id)];
    },
    state: (row) => (row.ended === null ? [placementState(row)] : []),
  },
  sums: { node: (row) => row.reservation, tenant: (row) => row.reservation },
};

export const placementId = (workload: string, slot: string, bits: string): string => `${workload}.${slot}.${bits.slice(0, 8)}`;

/** The workload's name in a placement's or a volume's id. */
export const workloadOf = (id: string): string => id.slice(0, id.indexOf("."));

/** "web.0", of a placement's id. */
export const instanceOf = (placement: string): string => placement.slice(0, placement.lastIndexOf("."));

/** Whether its node last reported it running in the current run, and healthy or without a check. */
export function isServing({ report, run }: PlacementRow): boolean {
  if (report?.state.phase !== "running" || report.state.run !== run || report.state.isPaused === true) return false;
  return report.state.health === "healthy" || report.state.health === "unchecked";
}

/** It runs, and fails its readiness check. One that fails its health check is in the phase `restarting` at once. */
export const isUnready = (row: PlacementRow): boolean => placementState(row) === "unhealthy";

export const hasCloudDisk = ({ rebound = [] }: Pick<PlacementRow, "rebound">): boolean =>
  rebound.some(({ storage }) => isOnCloudDisk(storage.driver));

/** The template with the storage that the placement's volumes have. */
export function withRebound(template: Template, { rebound, workload, slot }: PlacementRow): Template {
  if (rebound === undefined) return template;
  const volumes = template.volumes.map((entry) => {
    const found = rebound.find(({ volume }) => volume === volumeIdOf(workload, slot, entry));
    return found === undefined ? entry : withStorage(entry, found.storage);
  });
  return { ...template, volumes };
}

export function newPlacement(id: string, made: Made, placed: PlacementRow["placed"]): PlacementRow {
  const [workload = "", slot = ""] = id.split(".");
  return {
    workload,
    slot,
    placed,
    stop: null,
    moving: false,
    retired: false,
    report: null,
    ended: null,
    since: placed.at,
    ...made,
  };
}

export function evolvePlacement(
  row: PlacementRow | undefined,
  event: PlacementEvent,
  { index, at }: EventContext,
): PlacementRow | undefined {
  if (event.type === "PlacementMade") {
    const { type: _type, v: _v, id, ...made } = event;
    return newPlacement(id, made, { index, at });
  }
  if (row === undefined) throw new Error(`${event.type} of placement ${event.id}, which does not exist`);
  switch (event.type) {
    case "PlacementReported":
      return withReport(row, event, at);
    case "PlacementLinesKept":
      return { ...row, lastLines: { run: row.run, lines: event.lines } };
    case "PlacementStopOrdered":
      return { ...row, stop: event.reason };
    case "PlacementStopRequested":
      return { ...row, stopRequested: true };
    case "PlacementRestartOrdered": {
      const { runOnNode: _runOnNode, ...rest } = row;
      return { ...rest, run: event.run };
    }
    case "PlacementCarriedOver":
      return carriedOver(row, event.revision, event.run);
    case "PlacementUpdateDeferred":
      return { ...carriedOver(row, row.revision, event.run), deferredRevisions: event.revisions };
    case "PlacementSecretsChanged":
      return { ...row, secretsChanged: { at: event.at, signal: event.signal } };
    case "PlacementAddressFound": {
      if (row.nic === undefined) return row;
      const { found: _before, ...nic } = row.nic;
      return { ...row, nic: { ...nic, ...(event.found && { found: event.found }) } };
    }
    case "PlacementPreloadOrdered": {
      const { type: _type, v: _v, id: _id, ...preload } = event;
      return { ...row, preload };
    }
    case "PlacementAdmitted":
      return { ...row, admission: event.admission };
    case "PlacementMoveRequested":
      return { ...row, moving: true };
    case "PlacementVolumesLeft":
      return withVolumesLeft(row);
    case "PlacementRetired":
      return { ...row, retired: true };
    case "PlacementFilesReleased":
      return { ...row, filesReleased: true };
    case "PlacementAbandoned":
      return { ...row, ended: "abandoned", since: at };
    case "PlacementFenced":
      return { ...row, ended: "fenced", since: at };
    case "PlacementMigrated":
      return { ...row, stop: "moved", moving: true, migratedTo: event.to, ended: "stopped", since: at };
    case "PlacementMigrationFailed":
      return { ...row, migrationFault: { why: event.why, failures: event.failures, index, at } };
    case "PlacementDiskOrdered":
      return withDiskOrder(row, event, index);
    case "PlacementDiskReleased":
      return withDiskReleased(row, event.volume);
    case "PlacementVolumeRebound": {
      const others = (row.rebound ?? []).filter(({ volume }) => volume !== event.volume);
      return { ...row, rebound: [...others, { volume: event.volume, storage: event.storage }] };
    }
    case "PlacementForgotten":
      return undefined;
    default:
      throw foreignEvent("placement", event);
  }
}

function withReport(row: PlacementRow, event: typeof PlacementReported.Type, at: number): PlacementRow {
  const { stamp } = event;
  const state = event.state.run === row.runOnNode ? { ...event.state, run: row.run } : event.state;
  const since = row.report?.state.phase === state.phase ? row.since : at;
  return { ...row, report: { stamp, state }, ended: isFinal(state.phase) ? state.phase : null, since };
}

function withDiskOrder(row: PlacementRow, event: typeof PlacementDiskOrdered.Type, index: number): PlacementRow {
  const { type: _type, v: _v, id: _id, ...disk } = event;
  const disks = [...disksWithout(row, disk.volume), { ...disk, index }];
  const level = levelWithDisks(row.level);
  return { ...row, ...(row.exclusive !== true && { exclusive: true, exclusiveForDisks: true }), level, disks };
}

const withVolumesLeft = ({ exclusive: _exclusive, ...row }: PlacementRow): PlacementRow => ({ ...row, hasLeftVolumes: true });

function withDiskReleased(row: PlacementRow, volume: string): PlacementRow {
  const { exclusive: _exclusive, exclusiveForDisks, ...shared } = row;
  const disks = disksWithout(row, volume);
  return { ...(exclusiveForDisks === true && disks.length === 0 ? shared : row), disks };
}

function carriedOver(row: PlacementRow, revision: number, run: number): PlacementRow {
  const report = row.report?.state.run === row.run ? { ...row.report, state: { ...row.report.state, run } } : row.report;
  const { deferredRevisions: _deferredRevisions, ...current } = row;
  return { ...(revision === row.revision ? row : current), revision, run, runOnNode: row.runOnNode ?? row.run, report };
}

const disksWithout = ({ disks = [] }: PlacementRow, id: string) => disks.filter(({ volume }) => volume !== id);
