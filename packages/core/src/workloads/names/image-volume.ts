/** The volume that a container has only because its image declares a `VOLUME`. Its name records that. */
import { toName } from "./to-name.ts";
import type { Template } from "../spec/spec.ts";
import { isDefaultStorage } from "../spec/storage.ts";

/** The prefix keeps it apart from a file's own volumes. */
export const imageVolumeName = (path: string): string => toName(`image ${path}`, "volume");

/** A volume that has been given storage, copies or other users is meant to hold data. */
export function isImageVolume(entry: Template["volumes"][number]): boolean {
  if (entry.fill !== "image" || entry.name !== imageVolumeName(entry.path)) return false;
  return isDefaultStorage(entry) && (entry.replication ?? entry.ofApplication ?? entry.volume ?? entry.from) === undefined;
}
