/** A sparse file must come back sparse: what fitted a volume has to fit it again. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { runTool, toolEnvironment } from "../../workloads/runtime/tool.ts";

/** Resolves with the fault, or with "" when all is written. It consumes `input`, whose writer gets SIGPIPE after a fault. */
export async function writeSparse(input: Readable, file: string): Promise<string> {
  const script = 'umask 77; exec dd of="$0" bs=64K iflag=fullblock conv=sparse status=none';
  const child = spawn("sh", ["-c", script, file], { env: toolEnvironment(), stdio: [input, "ignore", "pipe"] });
  input.destroy();
  try {
    const [errors, [code]] = await Promise.all([text(child.stderr), once(child, "close")]);
    return code === 0 ? "" : errors || "dd was killed";
  } catch (error) {
    return String(error);
  }
}

const digEach = embed(import.meta.url, "./dig-holes.sh");

/** For restic 0.14, which writes the zeros. Programs are left alone: a write would clear their set-id bits and capabilities. */
export async function digHoles(folder: string, signal: AbortSignal): Promise<void> {
  const unreadable = ["-type", "d", "!", "(", "-readable", "-executable", ")", "-prune"];
  const files = ["-type", "f", "-size", "+1023k", "!", "-perm", "/6111"];
  const dig = ["-exec", "sh", "-c", digEach, "sh", "{}", "+"];
  await runTool("find", [`${folder}/`, ...unreadable, "-o", ...files, ...dig], { signal, timeout: 0 });
}
