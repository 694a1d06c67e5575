/** The names and ids that Kubernetes stores. None of them can change. */
import { hash } from "node:crypto";
import { anyVolumeIdPattern, snapshotNamePattern } from "@aether/core/internal/storage/job/limits";
import { isStandalone } from "@aether/core/internal/workloads/spec/storage";

export const driverName = "csi.aether.infra";
/** Labels of a Node. `node`: the node of Aether on which its machine was when it first registered. */
export const topologyKeys = { node: "topology.aether.infra/node", instance: "topology.aether.infra/instance" } as const;

/** Only standalone volumes. A workload's own cannot be named, and so cannot be deleted. */
export const isVolumeId = (id: string): boolean => isStandalone(id) && anyVolumeIdPattern.test(id);
/** A Node's id is its instance, such as "worker.0". */
export const isNodeId = (id: string): boolean => /^[a-z](?:[a-z\d-]{0,38}[a-z\d])?\.\d{1,4}$/.test(id);

/** A volume has the name of its PersistentVolume. Any other name is hashed: it may be too long, or be that of somebody's own volume. */
export const volumeIdOf = (name: string): string =>
  /^pvc-[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/.test(name) ? name : `pvc-${hash("sha256", name).slice(0, 36)}`;
export const snapshotNameOf = (name: string): string => `csi-${hash("sha256", name).slice(0, 28)}`;

export interface SnapshotRef {
  readonly volume: string;
  readonly snapshot: string;
}

export const formatSnapshotId = ({ volume, snapshot }: SnapshotRef): string => `${volume}@${snapshot}`;

export function parseSnapshotId(id: string): SnapshotRef | undefined {
  const [, volume = "", snapshot = ""] = /^(.*)@(.*)$/.exec(id) ?? [];
  return isVolumeId(volume) && snapshotNamePattern.test(snapshot) ? { volume, snapshot } : undefined;
}
