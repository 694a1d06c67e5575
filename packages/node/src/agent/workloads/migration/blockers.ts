/** Why a running machine cannot migrate, beside QEMU's own reasons. Each is a clause. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { isPortable } from "../../delivery/addresses/bindings.ts";
import { lackOfProgram } from "../runtime/process.ts";
import type { Task } from "../runtime/runtime.ts";
import { migrationMonitor } from "../runtime/vm/incoming.ts";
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
