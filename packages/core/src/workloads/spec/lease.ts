import { isReader, isShared } from "./storage.ts";
import type { Template, WorkloadSpec } from "./spec.ts";
import { isMirrored, isOnCloudDisk } from "./drivers.ts";

export type WhenCutOff = NonNullable<Template["whenCutOff"]>;

type LeaseKeys = Pick<Template, "singleton" | "stay" | "whenCutOff">;

/** It must end when its node's lease does. One that stays, or runs on, is not started elsewhere because a lease has ended. */
export const needsLease = ({ singleton, stay, whenCutOff }: LeaseKeys): boolean =>
  singleton && stay !== true && whenCutOff !== "run";

/** It has a volume that is not shared, replicated or on a cloud disk, so no other node could run it. */
export const isTiedToNode = ({ volumes }: Pick<Template, "volumes">): boolean =>
  volumes.some(
    ({ driver, replication }) => !isShared(driver) && !isMirrored(driver) && !isOnCloudDisk(driver) && replication === undefined,
  );

/** A job that promises one run for each due time, or for each release. */
export const runsOnce = ({ schedule, before }: WorkloadSpec): boolean => (schedule ?? before) !== undefined;

/**
 * Whether its placements are singletons. Those of a job that runs once are, or a run on a node that is cut off would overlap the next.
 * One that stays, or has a volume of its node, is never started elsewhere.
 */
export const isSingleton = (spec: WorkloadSpec): boolean =>
  spec.template.singleton || (runsOnce(spec) && spec.template.stay !== true && spec.template.volumes.every(isReader));

/** The volume's instance can go on at another node, so it must be a singleton. */
export const isPortable = (volume: Template["volumes"][number]): boolean =>
  !isReader(volume) && (isShared(volume.driver) || isMirrored(volume.driver) || volume.replication !== undefined);

/**
 * The default grace of a singleton that needs its lease. A longer one does not touch the proof: an agent cuts any grace short when
 * the lease ends.
 */
export const leasedStopGraceMs = 8_000;
