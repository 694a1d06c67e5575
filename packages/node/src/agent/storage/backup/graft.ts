/** Puts one file or folder of a tree at the same path in another. The workload has chosen the links in both trees, so none is followed. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { runTool } from "../../workloads/runtime/tool.ts";
import { slow } from "../drivers/content.ts";
import { octal } from "./backup-files.ts";

/** `missing`: the source has no such path. `blocked`: in the target, a link or a file stands where the path has a folder. */
export type Grafted = "done" | "missing" | "blocked";

const script = embed(import.meta.url, "./graft.sh");

/**
 * `path` is bytes in a latin1 string, without "..". What the target has at that path is deleted. The same goes for the path with each of the
 * `endings`, which the source need not have.
 */
export async function graft(
  from: string,
  to: string,
  path: string,
  how: "copy" | "move",
  signal: AbortSignal,
  endings: readonly string[] = [],
): Promise<Grafted> {
  const printed = await runTool("sh", ["-c", script, "sh", from, to, octal(path), how, endings.join(" ")], { ...slow, signal });
  return printed.trim() as Grafted;
}

/** The bytes that a copy would take. It only makes the parents of the path in the target. */
export async function measureGraft(from: string, to: string, path: string, signal: AbortSignal): Promise<number> {
  const printed = await runTool("sh", ["-c", script, "sh", from, to, octal(path), "measure"], { ...slow, signal });
  return Number(printed) || 0;
}
