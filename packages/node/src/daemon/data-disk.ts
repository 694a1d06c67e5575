/**
 * Puts the folder of a member's agent on the disk that is mounted for the member, so that the volumes lie there too. The agent's folder is a
 * mount of that disk's folder `agent`, and not a link: its path stays the same on every host, and the member's user cannot redirect it.
 */
import { lstat, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { ifMissing, listFolder, syncFolder } from "@aether/system/internal/durable-file";
import { isMountPoint } from "@aether/system/internal/mounts";
import { AgentFault } from "../agent/host.ts";
import { failureMessage, runTool } from "../agent/workloads/runtime/tool.ts";

/** Call it at each start, before anything reads the agent's folder. An agent that has begun on another disk stays there. */
export async function mountDataDisk(memberFolder: string, agentFolder: string): Promise<void> {
  if (process.getuid?.() !== 0 || (await isMountPoint(agentFolder))) return;
  const onDisk = join(memberFolder, "agent");
  const found = await lstat(onDisk).catch(ifMissing(undefined));
  if (found === undefined) {
    if (!(await isMountPoint(memberFolder)) || (await listFolder(agentFolder)).length > 0) return;
    await mkdir(onDisk, { mode: 0o700 });
    await syncFolder(memberFolder);
  } else if (!found.isDirectory() || found.uid !== 0) {
    // The agent runs programs from its folder, as root.
    throw new AgentFault(
      "configuration",
      `${onDisk} is no folder of root`,
      "if it holds this agent's data, give it back to root",
    );
  }
  await mkdir(agentFolder, { recursive: true, mode: 0o700 });
  const why = await failureMessage(runTool("mount", ["--bind", onDisk, agentFolder]));
  if (why !== null) throw new AgentFault("configuration", `cannot mount ${onDisk} at ${agentFolder}: ${why}`, "mount it by hand");
}
