import { runTool } from "../../workloads/runtime/tool.ts";

/**
 * A file system in memory flushes no page. So a write through a mapping need never change its file's times.
 * An overlay counts too, because it does not tell what lies below it. On a live system that is a tmpfs.
 */
export async function mayBeInMemory(folder: string): Promise<boolean> {
  const type = await runTool("stat", ["-f", "-c", "%T", "--", folder], { timeout: 30_000 });
  return ["tmpfs", "ramfs", "overlayfs"].includes(type);
}
