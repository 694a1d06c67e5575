import { isReader, isShared } from "./storage.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

/** It must end when its node's lease does. An instance that stays is never started elsewhere, so it may run on. */
export const needsLease = ({ singleton, stay }: Pick<Template, "singleton" | "stay">): boolean => singleton && stay !== true;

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
  !isReader(volume) && (isShared(volume.driver) || volume.replication !== undefined);
