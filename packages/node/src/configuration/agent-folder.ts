/** An agent's data folder on the real disk, for the daemon and for the commands of its box. */
import { takeLock } from "@aether/cloud/local/lock";
import { AgentFolder } from "../agent/folder.ts";
import { writeDurably } from "../member/durable-file.ts";

const lockWaitMs = 1_000;

export const agentFolder = (path: string): AgentFolder =>
  new AgentFolder(path, { writeDurably, takeLock: (lock) => takeLock(lock, "agent", lockWaitMs) });
