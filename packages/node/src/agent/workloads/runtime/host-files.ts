/**
 * Work on files that a file server may hold up, with the same result under GNU's coreutils and the Rust ones. Child processes do it: Node has
 * four threads for files, and cannot end a call that hangs.
 */
import { basename, dirname, resolve } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { installedNode } from "../../installed-program.ts";
import { runTool, ToolError, type ToolOptions } from "./tool.ts";

const limit = { timeout: 30_000 };
/** Tests change the PATH, so the answer is kept for each. */
const isGnuSyncByPath = new Map<string | undefined, boolean>();

/** The result of a program that needs `path`, or null if the path does not exist. Any other failure, such as an I/O error, rejects. */
export async function unlessMissing<Result>(path: string, run: () => Promise<Result>): Promise<Result | null> {
  // Another node may make the path between the failure and the listing, so the program gets a second try.
  for (let tries = 1; ; tries += 1) {
    try {
      return await run();
    } catch (error) {
      if (!(error instanceof ToolError) || error.exitCode === null) throw error;
      if (await isProvedMissing(resolve(path))) return null;
      if (tries === 2) throw error;
    }
  }
}

/** No exit code tells a missing file from an unreadable one. The proof is a listing of a folder above it, which lacks the next name. */
async function isProvedMissing(path: string): Promise<boolean> {
  if (path === "/") return false;
  const name = basename(path).replaceAll(/[*?[\\]/g, "\\$&");
  try {
    const words = [`${dirname(path)}/`, "-mindepth", "1", "-maxdepth", "1", "-name", name, "-printf", "%Y"];
    // The type N is a link that leads nowhere.
    return ["", "N"].includes(await runTool("find", words, limit));
  } catch (error) {
    if (!(error instanceof ToolError) || error.exitCode === null) throw error;
    return isProvedMissing(dirname(path));
  }
}

/**
 * Makes files, folders and devices durable, and rejects if a write has failed. The Rust `sync` waits for every disk of the host instead, and
 * reports no error. Without GNU's, a Node process does the work, which takes longer to start.
 */
export async function syncPaths(paths: readonly string[], options: ToolOptions = {}): Promise<void> {
  if (await isGnuSync()) await runTool("sync", ["--", ...paths], options);
  else await runTool(installedNode(), ["--eval", syncEach, "--", ...paths], options);
}

const syncEach = embed(import.meta.url, "./sync.program.ts");

async function isGnuSync(): Promise<boolean> {
  const searchPath = process.env["PATH"];
  const isGnu = isGnuSyncByPath.get(searchPath) ?? (await runTool("sync", ["--version"], limit)).includes("(GNU coreutils)");
  isGnuSyncByPath.set(searchPath, isGnu);
  return isGnu;
}
