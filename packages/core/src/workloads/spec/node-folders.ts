/**
 * Whether a workload keeps its data in a folder of its node. Another node may have a folder of the same name with other files, and two
 * instances may damage the files of one folder. So such an instance is treated like one with a local volume: it keeps its node, and it stops
 * before its successor starts.
 */
import type { WorkloadSpec } from "./spec.ts";

/** These hold sockets, devices and temporary files. */
const withoutLastingData = /^\/(?:dev|proc|sys|tmp|(?:var\/)?run)(?:\/|$)/;

/** The first such folder. Undefined also where the type, volumes or `failover` already decide where the instance runs. */
export function findDataFolder({ type, sharedMounts, template }: WorkloadSpec): string | undefined {
  const isDecided = type === "daemon" || template.volumes.length > 0 || template.failoverMs !== undefined;
  if (isDecided || sharedMounts === true) return undefined;
  return template.mounts.find(({ source, readOnly }) => !readOnly && !withoutLastingData.test(source))?.source;
}

/** Whether each instance runs only on the node on which it first ran (scheduling/plan/home.ts). */
export const hasHomeNode = (spec: WorkloadSpec): boolean => spec.template.stay === true || findDataFolder(spec) !== undefined;
