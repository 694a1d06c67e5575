import { embed } from "@aether/core/internal/kernel/programs/embed";
import { installedNode } from "../../installed-program.ts";
import { runTool } from "../../workloads/runtime/tool.ts";

const program = embed(import.meta.url, "./mend-links.program.ts");

/** Repairs the links in a restored folder whose targets restic has garbled. */
export async function mendLinks(folder: string, signal: AbortSignal): Promise<void> {
  const options = { cwd: folder, signal, timeout: 0 };
  // `find` fails at a folder that an agent without root cannot read. The links then stay as restic has restored them.
  const garbled = await runTool("find", [".", "-lname", "*\uFFFD*", "-printf", "found", "-quit"], options).catch(() => "");
  if (garbled !== "") await runTool(installedNode(), ["--eval", program], options);
}
