/** The two parts of a capture: its first pass, and a folder with the changes since. */
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { removeFolder } from "../../workloads/runtime/remove-tree.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";

/** In the second part: the tree of the changed files, and the paths to delete from the first pass, each with a NUL after it. Backups store both. */
export const changesName = "changes";
export const removedName = "removed";

/** Where a capture keeps its second part, unless that has to lie on another file system. */
export const secondPartIn = (scratch: string): string => join(scratch, "second");

const program = embed(import.meta.url, "./parts.program.ts");

export function formatRemoved(paths: Iterable<string>): Buffer {
  // In this order rm(1) removes a link before any path that would lead through it.
  const sorted = [...paths].toSorted();
  return Buffer.from(sorted.map((path) => `${path}\0`).join(""), "latin1");
}

export const parseRemoved = (list: Buffer): readonly string[] => list.toString("latin1").split("\0").slice(0, -1);

/** Deletes the removed paths from the first pass. That comes before `joinParts`, and frees the room for the changes. */
export async function dropRemoved(first: string, removed: Buffer, signal: AbortSignal): Promise<void> {
  const waste = `${first}.removed`;
  await runTool(process.execPath, ["--eval", program, "--", "drop", first, waste], { ...slow, signal, input: removed });
  await removeFolder(waste);
}

/** Makes the whole tree at `target` by renames, and leaves empty folders of both parts. An existing `target` keeps its attributes. */
export async function joinParts(first: string, second: string, target: string, signal: AbortSignal): Promise<void> {
  await runTool(process.execPath, ["--eval", program, "--", "join", first, join(second, changesName), target], {
    ...slow,
    signal,
  });
}
