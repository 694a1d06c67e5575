/** An agent's part in trying a repository that is a folder. The jobs of backups are parts of `NodeWork`. */
import { backupFolderTopic, type FolderQuestion } from "@aether/core/internal/storage/backup/folder-check";
import type { AgentModule } from "../../module-contract.ts";

async function answer({ folder }: FolderQuestion, withinMs: number): Promise<boolean> {
  const { canWriteTo } = await import("./local-repository.ts");
  return canWriteTo(folder, Math.ceil(withinMs / 2));
}

export const backupFolderModule: AgentModule = () => ({
  topics: [[backupFolderTopic, (body, withinMs) => answer(body as FolderQuestion, withinMs)]],
});
