/** Where an ended task's own files wait for the instance's next placement (docs/internals/workloads.md). */
import { dirname, join } from "node:path";
import type { Task } from "./runtime.ts";

export type Place = Pick<Task, "id" | "folder">;

export const keptFolderName = "kept";

export const keptFolder = ({ folder }: Pick<Place, "folder">): string => join(folder, keptFolderName);

/** The ended tasks whose files the task starts with, newest first. */
export const listPredecessors = ({ folder, takesFilesOf = [] }: Task): readonly Place[] =>
  takesFilesOf.map((id) => ({ id, folder: join(dirname(folder), id) }));
