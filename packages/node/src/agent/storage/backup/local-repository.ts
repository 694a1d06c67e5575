/** Recognises a repository that would be lost together with the volume, as in a folder on which nobody has mounted the storage. */
import { dirname } from "node:path";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { runTool } from "../../workloads/runtime/tool.ts";
import type { Job } from "./job.ts";

/** The agent's folder counts too: a volume of ZFS or LVM has a file system of its own, and is lost with the node all the same. */
export async function noteLocalRepository(job: Job, agentFolder: string): Promise<void> {
  const location = job.order.policy.repository?.location ?? "";
  // Only a cluster that names owners knows this field.
  if (job.outcome.backup === undefined || !location.startsWith("/") || job.order.owner === undefined) return;
  const device = await readDevice(location);
  const isLocal = device === (await readDevice(agentFolder)) || device === (await readDevice(dirname(await job.place())));
  if (isLocal) job.outcome.isRepositoryLocal = true;
}

/** A child process asks, because a mount may hang. A read-only mount refuses root too. */
export const canWriteTo = (folder: string, withinMs: number): Promise<boolean> =>
  succeeds(runTool("sh", ["-c", 'test -d "$0" && test -w "$0"', folder], { timeout: withinMs }));

/** A child process asks, because a mount may hang. */
const readDevice = (path: string): Promise<string> => runTool("stat", ["-L", "-c", "%d", "--", path], { timeout: 30_000 });
