/** Why a running machine cannot migrate, beside QEMU's own reasons. Each is a clause. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { keptSnapshotPattern } from "@aether/core/internal/storage/job/limits";
import { volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { isPortable } from "../../delivery/addresses/bindings.ts";
import { lackOfProgram } from "../runtime/process.ts";
import type { Task } from "../runtime/runtime.ts";
import { migrationMonitor, staysInPlace } from "../runtime/vm/incoming.ts";
import type { QemuPorts } from "./qemu-driver.ts";

export async function findBlockers(p: Pick<QemuPorts, "launcher">, task: Task): Promise<readonly string[]> {
  const blockers: string[] = [];
  if (!existsSync(join(p.launcher.runFolder(task), migrationMonitor)))
    blockers.push("an earlier release has started it; restart it once");
  if (task.network?.link === "tap" && (await lackOfProgram("conntrack")) !== null)
    blockers.push("its node lacks conntrack, which moves its connections; install the package conntrack there");
  if (task.template.mounts.length > 0) blockers.push("it mounts folders of its node");
  if (!Object.values(task.serviceAddresses ?? {}).every(isPortable))
    blockers.push("its node has no nftables or no root, so the addresses of the services that it uses cannot follow it");
  return blockers;
}

/** A mirror copies only the present state, and the source's data is deleted afterwards. The leader may not know of every snapshot. */
export async function refuseSnapshots(
  { runtimes }: Pick<QemuPorts, "runtimes">,
  { template, workload, slot }: Task,
): Promise<void> {
  for (const entry of template.volumes.filter((each) => !staysInPlace(each))) {
    const id = volumeIdOf(workload, slot, entry);
    const snapshots = await (await runtimes.driver(entry)).listSnapshots(id);
    // What a restore has kept stays with the source's copy.
    if (snapshots.some(({ name }) => !keptSnapshotPattern.test(name)))
      throw new Error(`the snapshots of its volume ${id} would be lost (to remove them: aether volume show ${id})`);
  }
}
