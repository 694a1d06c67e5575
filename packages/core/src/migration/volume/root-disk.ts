import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { listKeptRootDisks } from "../../workloads/placement/own-files.ts";
import { listUnkeptRootDisks, refuseUnkeptRootDisk } from "../../workloads/placement/unkept-root-disk.ts";

interface Instance {
  readonly workload: string;
  readonly slot: string;
}

/** Why its volume cannot migrate cold. Only a live migration takes along a root disk that is no volume. */
export function rootDiskRefusal(world: World, { workload, slot }: Instance, from: string, to: string | null): Rejection | null {
  const unkept = listUnkeptRootDisks(world, workload).find(({ row }) => row.slot === slot);
  if (unkept !== undefined) return refuseUnkeptRootDisk(world, unkept.row);
  if (to === from) return null;
  const kept = listKeptRootDisks(world, workload).find(({ row }) => row.slot === slot && row.node !== to);
  if (kept === undefined) return null;
  const message = `the root disk of ${workload}.${slot} is no volume, and would stay on ${kept.row.node}`;
  return reject("conflict", message, 'first run its file with root_disk = "kept" or "temporary"');
}
