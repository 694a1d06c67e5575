/** What a container gets under either engine although its file does not ask for it. Images are written for Docker's defaults. */
import { textIn } from "@aether/system/internal/read-or-empty";
import { runToEndSync } from "@aether/system/internal/run-to-end";
import { listUlimits, type Ulimit } from "@aether/core/internal/workloads/spec/ulimits";
import { hasOwnInterface, isComposeService } from "../own-interface.ts";
import type { Task } from "../runtime.ts";

/**
 * A container does not start with a limit that the node forbids. So a shell tries podman's defaults, and otherwise keeps the agent's own.
 * dash and bash have different flags for processes.
 */
const limitsScript = "ulimit -n 1048576; ulimit -p 4194304 || ulimit -u 4194304; cat /proc/self/limits";
const hardLimitPatterns = { nofile: /^Max open files +\S+ +(\d+)/m, nproc: /^Max processes +\S+ +(\d+)/m };
let allowedLimits = "";

/** Those of the file, and a default for each of `defaulted` that the file lacks. */
export function listAllUlimits(template: Task["template"], defaulted: readonly ("nofile" | "nproc")[]): readonly Ulimit[] {
  const declared = listUlimits(template);
  allowedLimits ||= runToEndSync("/bin/sh", ["-c", limitsScript], { timeout: 5_000 }).stdout;
  const defaults = defaulted.flatMap((name) => {
    const hard = Number(hardLimitPatterns[name].exec(allowedLimits)?.[1]);
    return hard > 0 && declared.every((limit) => limit.name !== name) ? { name, soft: hard, hard } : [];
  });
  return [...declared, ...defaults];
}

/** `ping` and `iptables` need raw sockets. The router drops a forged source, but a tenant still needs a grant for them. */
export function listDefaultCapabilities(task: Task): readonly string[] {
  const { dropCapabilities = [] } = task.template.container ?? {};
  const isDropped = dropCapabilities.includes("ALL") || dropCapabilities.includes("NET_RAW");
  return isComposeService(task) && task.tenant === null && !isDropped ? ["NET_RAW"] : [];
}

/** For podman, since Docker sets these by itself: any user may listen at any port of the container's own network, and may ping. */
export function listDefaultSysctls(task: Task): Readonly<Record<string, string>> {
  if (task.template.container?.hostNetwork === true) return {};
  const isSideContainer = task.networkOwner !== undefined;
  // A user namespace refuses groups that it lacks.
  const hasAllGroups = process.getuid?.() === 0 && textIn("/proc/self/gid_map").includes("4294967295");
  // At a side container's start, podman would put its own range in place of the owner's.
  const mayPing = (hasOwnInterface(task) || isSideContainer) && task.tenant === null && hasAllGroups;
  return {
    ...(!isSideContainer && { "net.ipv4.ip_unprivileged_port_start": "0" }),
    ...(mayPing && { "net.ipv4.ping_group_range": "0 2147483647" }),
  };
}
