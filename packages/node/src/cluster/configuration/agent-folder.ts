/** An agent's data folder on the real disk, for the daemon and for the commands of its host. */
import { writePrivateFile } from "@aether/system/internal/durable-file";
import { takeLock } from "@aether/system/internal/lock";
import { AgentFolder } from "../../agent/folder.ts";

const lockWaitMs = 1_000;

export const agentFolder = (path: string): AgentFolder =>
  new AgentFolder(path, { writeDurably: writePrivateFile, takeLock: (lock) => takeLock(lock, "agent", lockWaitMs) });

/** For a folder whose agent has ended: see agent/workloads/resources/end-work.ts. */
export async function endWorkIn(path: string, how: "halt" | "remove" | "kill"): Promise<void> {
  await (await import("../../agent/workloads/resources/end-work.ts")).endWork(agentFolder(path), how);
}

/** For another process that reads the agent's folder. Its writes are discarded. */
export const readOnlyAgentFolder = (path: string): AgentFolder =>
  new AgentFolder(path, { writeDurably: () => Promise.resolve(), takeLock: () => Promise.reject(new Error("it only reads")) });
