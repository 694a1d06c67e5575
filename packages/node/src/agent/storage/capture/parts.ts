/** The two parts of a capture: its first pass, and a folder with the changes since. */
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";

/** In the second part: the tree of the changed files, and the paths to delete from the first pass, each with a NUL after it. Backups store both. */
export const changesName = "changes";
export const removedName = "removed";

const program = embed(import.meta.url, "./join-parts.program.ts");

/** Makes the whole tree at `target` by renames, and leaves the rest of both parts for the caller to delete. An existing `target` keeps its attributes. */
export async function joinParts(first: string, second: string, target: string, signal: AbortSignal): Promise<void> {
  const paths = [first, join(second, changesName), join(second, removedName), target];
  await runTool(process.execPath, ["--eval", program, "--", ...paths], { ...slow, signal });
}
