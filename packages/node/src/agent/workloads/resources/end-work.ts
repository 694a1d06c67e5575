/** Ends the workloads in a data folder whose agent does not run. Volumes stay. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { namesIn } from "@aether/system/internal/read-or-empty";
import { clearAddresses } from "../../delivery/addresses/kernel.ts";
import { dnsProxyFolder } from "../../delivery/dns/proxy/table.ts";
import { clearResolverHosts } from "../../delivery/dns/resolver-hosts.ts";
import { clearTenantFilter, isFiltered } from "../../delivery/dns/tenant-filter.ts";
import { DeadmanProcess } from "../../fencing/deadman/deadman-process.ts";
import { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { certificatesFile, firewalldFile, passwordsFile, type AgentFolder } from "../../folder.ts";
import { networkFolder } from "../../network/router/names.ts";
import { metadataTable } from "../metadata/guard.ts";
import { sshTable } from "../private-ports/ssh-filter.ts";
import { clearPrivatePorts } from "../private-ports/table.ts";
import { endService } from "../runtime/cgroups.ts";
import { Runtimes } from "../runtime/list.ts";
import { removedFolderName } from "../logs/kept-logs.ts";
import { removeTree } from "../runtime/remove-tree.ts";
import type { Task } from "../runtime/runtime.ts";
import type { TaskRecord } from "../tasks/ports.ts";
import { removeLeftBeside } from "./lazy-beside.ts";
import { TaskStore } from "./task-store.ts";
import { volumesFolder } from "../../storage/drivers/folder.ts";
import { unmountVolumes } from "../../storage/drivers/limited-folder.ts";

const graceMsMax = { halt: 60_000, remove: 10_000, kill: 0 };

/** After `halt` the next agent starts them again. `remove` and `kill` also delete their folders, images and networks. */
export async function endWork(folder: AgentFolder, how: keyof typeof graceMsMax): Promise<void> {
  const store = new TaskStore(folder);
  const runtimes = new Runtimes(folder.path);
  const kill = (id: string): Promise<void> => runtimes.launcher.remove(store.placeOf(id));
  const end = async (record: TaskRecord): Promise<void> => {
    const { task, cause } = record;
    if (how !== "halt") await runtimes.discardKept(store.placeOf(record.id));
    if (task === null) return;
    const runtime = await runtimes.of(task);
    if (how === "halt" && cause === null && (await runtime.observe(task)).state === "running")
      await store.save({ ...record, cause: { why: "interrupted", message: "the node was stopped" } });
    // A guest that is to boot again from its disks gets all its grace.
    const longestMs = how === "halt" && task.template.vm !== undefined ? Infinity : graceMsMax[how];
    await runtime.stop(task, Math.min(task.template.stop.graceMs, longestMs));
    if (how !== "halt") await runtime.remove(task);
  };
  await removeLeftBeside(folder.path, runtimes);
  await new ProxyFolder(folder.path).clear();
  const { records } = await store.load(kill);
  const ends = records.map((record) => end(record));
  await Promise.allSettled(ends);
  await Promise.all(records.map(({ id }) => kill(id)));
  await clearAddresses(folder.path);
  await dnsProxyFolder(folder.path).clear();
  await new DeadmanProcess(folder.path).dismiss();
  endService(folder.path);
  await Promise.all(ends);
  // A container that could not be stopped must keep its filter, so this comes after the errors above.
  await clearPrivatePorts(folder.path);
  await metadataTable(folder.path).remove();
  const hasNetwork = networkFolder(folder.path).exists || existsSync(join(folder.path, firewalldFile));
  if (hasNetwork) await (await import("../../network/open.ts")).clearNetwork(folder.path);
  if (how !== "halt")
    await clearHost(
      folder,
      records.flatMap(({ task }) => task ?? []),
    );
  // The data folder may be deleted next. An agent that starts in it mounts them again.
  if (how !== "halt") await unmountVolumes(volumesFolder(folder.path));
  const kept = [
    store.path,
    join(folder.path, removedFolderName),
    ...["artifacts", "trials", "podman-probe", "kvm-probe", "host-fix"].map((name) => join(folder.path, name)),
    join(folder.path, certificatesFile),
    join(folder.path, passwordsFile),
  ];
  if (how !== "halt") for (const path of kept.filter(existsSync)) await removeTree(path);
}

/** What a halt leaves for the next agent. */
async function clearHost(folder: AgentFolder, tasks: readonly Task[]): Promise<void> {
  const identity = await folder.readIdentity().catch(() => null);
  const key = identity === null ? undefined : await folder.keyOf(identity).catch(() => undefined);
  await clearResolverHosts(key, tasks);
  await sshTable(folder.path).remove();
  await (await import("../runtime/container/clear-engines.ts")).clearEngines(folder.path);
  if (tasks.some(isFiltered) || namesIn(join(folder.path, "names"), /^(?:resolv|qemu)\.[^.]/).length > 0)
    await clearTenantFilter();
}
