import { rm } from "node:fs/promises";
import { runTool } from "./tool.ts";

/** Also removes read-only folders, such as those of Go's module cache. It follows no link. */
export async function removeTree(path: string): Promise<void> {
  await rm(path, { recursive: true, force: true }).catch(async () => {
    // What a rootless container wrote belongs to subordinate user ids.
    await runTool("chmod", ["-R", "u+rwX", path])
      .catch(() => runTool("podman", ["unshare", "rm", "-rf", "--", path]))
      .catch(() => undefined);
    await rm(path, { recursive: true, force: true });
  });
}
