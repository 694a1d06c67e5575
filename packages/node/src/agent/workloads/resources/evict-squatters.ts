import type { Template } from "@aether/core/internal/workloads/spec/spec";
import type { Launcher } from "../runtime/launcher.ts";
import { findSquatters } from "../runtime/port-filter.ts";
import type { Supervisor } from "../tasks/supervisor.ts";

/** Kills tenants' processes that have bound this template's fixed ports. They get no grace period, since they have chosen its length. */
export async function evictSquatters(
  { ports }: Template,
  supervisor: Pick<Supervisor, "tasks" | "evict">,
  launcher: Pick<Launcher, "stop">,
): Promise<void> {
  for (const { host, protocol } of ports)
    for (const task of host === undefined ? [] : await findSquatters(host, protocol, supervisor.tasks)) {
      supervisor.evict(task.id, { why: "evicted", message: `it has bound port ${host}, which belongs to another workload` });
      await launcher.stop(task, "SIGKILL", 0);
    }
}
