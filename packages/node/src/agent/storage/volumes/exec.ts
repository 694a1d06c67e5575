/** Runs a command in a volume whose instance does not run, to copy files in or out (docs/internals/cluster.md). */
import { stat } from "node:fs/promises";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import type { VolumeAccess } from "@aether/core/internal/workloads/exec/routes";
import { isPrimaryOn, volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { resolveAccount } from "../../workloads/runtime/account.ts";
import { isGeneratedId } from "../../workloads/runtime/confinement.ts";
import { execute } from "../../workloads/runtime/execution.ts";
import type { Execution } from "../../workloads/runtime/runtime.ts";
import { systemPath } from "../../workloads/runtime/shim.ts";
import { noData } from "../drivers/content.ts";
import { DataNotes } from "../drivers/data-notes.ts";
import { isEarlierData, locateVolume, type VolumeSources } from "./volumes.ts";
import { refuseMountsInside } from "@aether/system/internal/mounts";

export const confined = fillScript(embed(import.meta.url, "./in-volume.sh"), {
  set_nosymfollow: embed(import.meta.url, "./set-nosymfollow.pl"),
});

/** The command begins in the volume's top folder: as the process's user, or as that folder's owner for a container or a generated user. */
export async function execInVolume(
  { runtimes, view, node, dataDir }: Pick<VolumeSources, "runtimes" | "view" | "node" | "dataDir">,
  { id, writes, kind, user, setsOwners }: VolumeAccess,
  command: readonly string[],
): Promise<Execution> {
  const order = volumesInView.get(view(), id);
  if (order?.wanted !== "kept" || !isPrimaryOn(order.holders, node)) throw new Error(`the volume is not on ${node}`);
  if (setsOwners === true && process.getuid?.() !== 0)
    throw new Error(
      `the agent of ${node} does not run as root, so it cannot keep the files' owners; see: aether workload cp --help`,
    );
  const { disks, place, files } = await locateVolume({ runtimes, dataDir }, id, order);
  if (!(await disks.has(id)) || (await isEarlierData(order, { place, files }))) throw noData();
  // The files come with owners of their own, which the next start hands over.
  if (setsOwners === true) await new DataNotes({ place, files }).set("owner", null);
  // In a folder that is open to all, the command may have another user than the process.
  if (writes && kind === "process") await new DataNotes({ place, files }).set("user", null);
  const disk = await (writes ? disks.attach(id, order.sizeBytes, "folder") : disks.attachReader(id));
  if (disk.type === "device") throw new Error("the volume is a virtual machine's disk, which only that machine can read");
  // Such a copy moves the volume's content away, and deletes it.
  if (setsOwners === true) await refuseMountsInside(disk.path);
  const isRoot = process.getuid?.() === 0;
  const environment = { PATH: systemPath };
  // No confinement without root: such a workload can reach all of the agent's files anyway, and its node may allow no namespaces.
  if (!isRoot && kind === "process") return execute({ command, environment, cwd: disk.path });
  const { uid = 0, gid = 0 } = (kind === "process" ? await resolveAccount(user) : undefined) ?? {};
  const isOfOwner = kind === "process" ? isGeneratedId((await stat(disk.path)).uid) : setsOwners !== true;
  const asUserFromRoot = isOfOwner ? "" : `--reuid=${uid} --regid=${gid} --clear-groups`;
  const asUser = isRoot ? asUserFromRoot : "--keep-groups";
  const namespaces = ["unshare", "--mount", "--propagation=slave", ...(isRoot ? [] : ["--map-root-user"])];
  const capabilities = setsOwners === true ? ",+chown,+fsetid" : "";
  const script = ["/bin/sh", "-ec", confined, "sh", disk.path, writes ? "rw" : "ro", asUser, capabilities];
  return execute({ command: [...namespaces, ...script, ...command], environment, cwd: "/" });
}
