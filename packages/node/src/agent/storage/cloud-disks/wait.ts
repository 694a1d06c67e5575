/** What a node's other parts know of its cloud disks. */
import { isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import { findMountPoint } from "@aether/system/internal/mounts";

/** Names the first disk of these volumes that cannot be used yet, with the reason. Undefined if there is none. */
export type FindAwaitedDisk = (storages: readonly Storage[]) => string | undefined;

/** Work that has waited so long goes on, and fails in the driver. It leaves time for a fence, a forced detach and a second attach. */
export const diskWaitMsMax = 600_000;
export const diskPollMs = 250;

/** The volume lies on a cloud disk that this node has not mounted. */
export const isOnAbsentDisk = ({ driver, location = "" }: Storage): boolean =>
  isOnCloudDisk(driver) && findMountPoint(location) !== location;
