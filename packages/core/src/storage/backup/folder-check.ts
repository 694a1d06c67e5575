/** What a member asks an agent about a repository in a folder. Plain code: agents load it. */

/** Its body is a {@link FolderQuestion}, and its answer whether the node can write to the folder. */
export const backupFolderTopic = "backup-folder";

export interface FolderQuestion {
  readonly folder: string;
}
