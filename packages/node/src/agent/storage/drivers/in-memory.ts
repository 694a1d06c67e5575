import { runTool } from "../../workloads/runtime/tool.ts";

/** Such a file system flushes no page. So a write through a mapping need never change its file's times. */
export async function isInMemory(folder: string): Promise<boolean> {
  return ["tmpfs", "ramfs"].includes(await runTool("stat", ["-f", "-c", "%T", "--", folder], { timeout: 30_000 }));
}
