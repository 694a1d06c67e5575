/** The file system of a folder, as a storage pool. */
import { runTool } from "../../workloads/runtime/tool.ts";
import { reserveOf, type Pool } from "./content.ts";

/** By a child process, because a disk can hang. The reserve is the share at which tenants are stopped too (disk-pressure.ts). */
export async function measureFileSystem(folder: string): Promise<Pool> {
  const table = await runTool("df", ["-Pk", "--", folder], { timeout: 30_000 });
  const [, used, free, mount] = /(\d+) +(\d+) +\d+% +(\/.*)$/.exec(table) ?? [];
  if (mount === undefined) throw new Error(`df tells no free space of ${folder}`);
  const freeBytes = 1_024 * Number(free);
  const totalBytes = 1_024 * (Number(free) + Number(used));
  const reserveBytes = reserveOf(totalBytes, 0.05);
  return { name: `the file system ${mount}`, freeBytes, totalBytes, reserveBytes, usedBy: new Map(), lostSnapshots: [] };
}
